package dev.ashlar.client.nio;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;

/** The rules for symbolic links. */
final class Links {
  static final int MAX_LINKS = 40;

  private Links() {}

  static boolean follows(LinkOption... options) {
    return !List.of(options).contains(NOFOLLOW_LINKS);
  }

  static boolean isLink(Attr attr) {
    return attr.nodeType() == NodeType.SYMLINK;
  }

  static IOException tooManyLinks(Path path) {
    return Errors.failure(path, ErrorCode.INVALID, "Too many levels of symbolic links");
  }
}
