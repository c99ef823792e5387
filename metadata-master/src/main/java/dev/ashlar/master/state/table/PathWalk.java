package dev.ashlar.master.state.table;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.BiConsumer;

/** Resolves one absolute path as POSIX does, following ".", ".." and symbolic links. */
public final class PathWalk {
  /** Links followed before a loop is suspected, as on Linux. */
  private static final int MAX_LINKS = 40;

  private static final int MAX_PATH_BYTES = 64 << 10;

  private final Tables t;
  private final String path;
  private final boolean followLast;
  private final BiConsumer<InodeRow, String> beforeLookup;
  private final Deque<String> rest = new ArrayDeque<>();
  private InodeRow current;
  private long parent;
  private String name = "";
  private int links;

  public PathWalk(Tables t, String path, boolean followLast) {
    this(t, path, followLast, (_, _) -> {});
  }

  /**
   * Calls {@code beforeLookup}, which may refuse, with each directory and the name sought in it.
   */
  public PathWalk(
      Tables t, String path, boolean followLast, BiConsumer<InodeRow, String> beforeLookup) {
    this.beforeLookup = beforeLookup;
    this.t = t;
    this.path = path;
    this.followLast = followLast;
    if (!path.startsWith("/")) {
      throw new Refusal(ErrorCode.INVALID, "'" + path + "': a path must start with '/'");
    }
    if (path.getBytes(UTF_8).length > MAX_PATH_BYTES) {
      throw new Refusal(
          ErrorCode.NAME_TOO_LONG, "A path of more than " + MAX_PATH_BYTES + " bytes is too long");
    }
    current = Inodes.existing(t, Attr.ROOT);
  }

  public MasterReply.Resolved walk() {
    push(path);
    while (!rest.isEmpty()) {
      step(rest.pop());
    }
    return new MasterReply.Resolved(current.attr(), parent, name);
  }

  /**
   * Queues the components of a path. A trailing slash requires a directory, so it becomes a final
   * ".".
   */
  private void push(String text) {
    if (text.endsWith("/")) {
      rest.push(".");
    }
    for (String part : List.of(text.split("/")).reversed()) {
      if (!part.isEmpty()) {
        rest.push(part);
      }
    }
  }

  private void step(String part) {
    if (!current.attr().isDirectory()) {
      throw new Refusal(ErrorCode.NOT_DIRECTORY, path + ": not a directory");
    }
    switch (part) {
      case "." -> {}
      case ".." -> up();
      default -> down(part);
    }
  }

  private void up() {
    if (current.parent() != 0) {
      current = Inodes.existing(t, current.parent());
      parent = current.parent();
      name = current.name();
    }
  }

  private void down(String part) {
    Inodes.validName(t, part);
    beforeLookup.accept(current, part);
    EntryRow entry = t.entry(current.attr().inode(), part);
    if (entry == null) {
      throw Refusal.noSuchName(path + ": no such file or directory");
    }
    InodeRow next = Inodes.existing(t, entry.inode());
    if (entry.type() == FileType.SYMLINK && (followLast || !rest.isEmpty())) {
      follow(next.target());
    } else {
      parent = current.attr().inode();
      name = part;
      current = next;
    }
  }

  private void follow(String target) {
    if (++links > MAX_LINKS) {
      throw new Refusal(ErrorCode.INVALID, path + ": too many levels of symbolic links");
    }
    if (target.startsWith("/")) {
      current = Inodes.existing(t, Attr.ROOT);
      parent = 0;
      name = "";
    }
    push(target);
  }
}
