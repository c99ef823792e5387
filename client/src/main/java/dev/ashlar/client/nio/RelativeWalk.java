package dev.ashlar.client.nio;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Resolves a path from an open directory, name by name. The masters resolve only from the root. */
final class RelativeWalk {
  private RelativeWalk() {}

  static MasterReply.Resolved resolve(
      AshlarFileSystem client, long start, String path, boolean followLast) throws AshlarException {
    Deque<String> rest = new ArrayDeque<>();
    push(rest, path);
    long directory = start;
    for (int links = 0; links <= Links.MAX_LINKS; ) {
      String name = rest.pop();
      Attr found = client.lookup(directory, name);
      if (Links.isLink(found) && (followLast || !rest.isEmpty())) {
        String target = client.readlink(found.inode());
        directory = target.startsWith("/") ? Attr.ROOT : directory;
        push(rest, target);
        links++;
      } else if (rest.isEmpty()) {
        return new MasterReply.Resolved(found, directory, name);
      } else {
        directory = found.inode();
      }
    }
    throw new AshlarException(ErrorCode.INVALID, "Too many levels of symbolic links");
  }

  /** An empty name, as after a trailing slash, requires a directory, and so becomes ".". */
  private static void push(Deque<String> rest, String path) {
    for (String name : List.of(path.split("/", -1)).reversed()) {
      rest.push(name.isEmpty() ? "." : name);
    }
  }
}
