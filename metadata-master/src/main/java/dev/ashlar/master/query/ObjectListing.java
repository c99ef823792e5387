package dev.ashlar.master.query;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.QueryLimits;
import dev.ashlar.master.state.object.KeyPath;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Walks a tree in the order of its keys, for one page of {@link ObjectRequest.ListObjects}.
 *
 * <p>Entries are stored in the order of their names, but a directory sorts as its name and a slash:
 * {@code a-b}, {@code a.b}, {@code a/x}. So a directory waits on a stack until a name after it
 * turns up.
 */
@NullMarked
final class ObjectListing {
  /** Bounds the work among directories that have no objects. */
  private static final int MAX_STEPS = 8_192;

  private static final int MAX_REPLY_BYTES = 1 << 20;
  private static final int SCAN_ROWS = 128;
  private static final List<String> XATTRS = List.of(ObjectCommand.DIGEST);

  /** Longer digest attributes are left out of listings. Gateways never write them. */
  private static final int MAX_DIGEST_BYTES = 4096;

  private record Child(byte[] key, EntryRow entry) {}

  private final Tables t;
  private final ObjectRequest.ListObjects request;
  private final byte[] prefix;
  private final byte[] delimiter;
  private final List<ObjectReply.Item> items = new ArrayList<>();
  private byte[] from;
  private byte @Nullable [] next;
  private int steps;
  private int replyBytes;

  ObjectListing(Tables t, ObjectRequest.ListObjects request) {
    QueryLimits.require(request.limit(), ObjectRequest.MAX_ITEMS);
    this.t = t;
    this.request = request;
    prefix = request.prefix().getBytes(UTF_8);
    delimiter = request.delimiter().getBytes(UTF_8);
    from = Arrays.compareUnsigned(request.from(), prefix) > 0 ? request.from() : prefix;
  }

  ObjectReply.Page page() {
    String top = request.directoryKey();
    Attr directory = KeyPath.of(t, request.bucket(), top).target();
    while (directory != null && startsWith(from, prefix)) {
      next = null;
      var _ = enter(directory.inode(), top.getBytes(UTF_8));
      if (next == null || isFull()) {
        return new ObjectReply.Page(items, next);
      }
      from = next; // after a common prefix
    }
    return new ObjectReply.Page(items, null);
  }

  private boolean isFull() {
    return items.size() >= request.limit() || steps >= MAX_STEPS || replyBytes >= MAX_REPLY_BYTES;
  }

  /** Lists a directory and what is below it. Returns false to end the walk. */
  private boolean enter(long directory, byte[] base) {
    if (base.length > 0 && Arrays.compareUnsigned(base, from) >= 0) {
      ObjectReply.Node node = node(directory);
      if (!node.xattrs().isEmpty()) {
        add(base, node);
      }
    }
    byte[] table = Table.ENTRIES.key(directory);
    byte[] start = start(base);
    Deque<Child> waiting = waitingAt(table, base, start);
    for (byte[] position = concat(table, start); ; ) {
      List<Tables.Found<EntryRow>> rows = t.page(EntryRow.class, table, position, SCAN_ROWS);
      for (Tables.Found<EntryRow> row : rows) {
        byte[] key = concat(base, Arrays.copyOfRange(row.key(), table.length, row.key().length));
        while (!waiting.isEmpty() && Arrays.compareUnsigned(waiting.element().key, key) < 0) {
          if (!visit(waiting.pop())) {
            return false;
          }
        }
        if (row.row().type() == FileType.DIRECTORY) {
          waiting.push(new Child(concat(key, new byte[] {'/'}), row.row()));
        } else if (!visit(new Child(key, row.row()))) {
          return false;
        }
      }
      if (rows.size() < SCAN_ROWS) {
        return waiting.stream().allMatch(this::visit);
      }
      position = Keys.next(rows.getLast().key());
    }
  }

  /** The first name to list in a directory, with a slash if {@link #from} lies below that name. */
  private byte[] start(byte[] base) {
    if (!startsWith(from, base)) {
      return new byte[0];
    }
    int slash = endOf(new byte[] {'/'}, from, base.length);
    int end = Math.min(slash < 0 ? from.length : slash, base.length + Keys.MAX_NAME_BYTES + 1);
    return Arrays.copyOfRange(from, base.length, end);
  }

  /** The directories whose names sort before {@code start} but whose keys (with a slash) do not. */
  private Deque<Child> waitingAt(byte[] table, byte[] base, byte[] start) {
    Deque<Child> waiting = new ArrayDeque<>();
    for (int length = 1; length < start.length; length++) {
      if (Byte.toUnsignedInt(start[length]) <= '/') {
        byte[] name = Arrays.copyOf(start, length);
        byte[] key = concat(table, name);
        steps++;
        // Scan instead of looking up, because a lookup would also find the hidden .snapshots.
        for (Tables.Found<EntryRow> row : t.page(EntryRow.class, key, key, 1)) {
          if (row.key().length == key.length && row.row().type() == FileType.DIRECTORY) {
            waiting.push(new Child(concat(concat(base, name), new byte[] {'/'}), row.row()));
          }
        }
      }
    }
    return waiting;
  }

  private boolean visit(Child child) {
    byte[] key = child.key;
    if (!startsWith(key, prefix)) {
      return false;
    }
    if (Arrays.compareUnsigned(key, from) > 0 && isFull()) {
      next = key;
      return false;
    }
    steps++;
    boolean directory = child.entry.type() == FileType.DIRECTORY;
    if (key.length > ObjectRequest.MAX_KEY_BYTES
        || FileNames.hasEscapes(FileNames.fromBytes(key))) {
      return true;
    }
    ObjectReply.Node file = directory ? null : node(child.entry.inode());
    if (file != null && !KeyPath.isRegularFile(file.attr())) {
      return true;
    }
    int cut = delimiter.length == 0 ? -1 : endOf(delimiter, key, prefix.length);
    if (cut >= 0) {
      return rollUp(Arrays.copyOf(key, cut), directory && cut == key.length);
    }
    if (file != null) {
      add(key, file);
    }
    return !directory || enter(child.entry.inode(), key);
  }

  /** Lists a common prefix. Unless it is a whole directory, the walk starts again after it. */
  private boolean rollUp(byte[] common, boolean wholeDirectory) {
    if (Arrays.compareUnsigned(common, from) >= 0) {
      add(common, null);
    }
    if (!wholeDirectory) {
      next = concat(common, new byte[] {(byte) 0xff}); // UTF-8 has no such byte
    }
    return wholeDirectory;
  }

  private ObjectReply.Node node(long inode) {
    ObjectReply.Node node = ObjectQueries.node(t, Inodes.existing(t, inode).attr(), XATTRS);
    return node.xattrs().stream().anyMatch(xattr -> xattr.value().length > MAX_DIGEST_BYTES)
        ? new ObjectReply.Node(node.attr(), List.of())
        : node;
  }

  private void add(byte[] key, ObjectReply.@Nullable Node node) {
    items.add(new ObjectReply.Item(new String(key, UTF_8), node));
    replyBytes +=
        key.length
            + (node == null || node.xattrs().isEmpty()
                ? 0
                : node.xattrs().getFirst().value().length);
  }

  /** The position after the first occurrence of {@code part} from an offset on, or -1. */
  private static int endOf(byte[] part, byte[] text, int offset) {
    for (int end = offset + part.length; end <= text.length; end++) {
      if (Arrays.equals(text, end - part.length, end, part, 0, part.length)) {
        return end;
      }
    }
    return -1;
  }

  private static boolean startsWith(byte[] text, byte[] start) {
    return text.length >= start.length
        && Arrays.equals(text, 0, start.length, start, 0, start.length);
  }

  private static byte[] concat(byte[] first, byte[] second) {
    return ByteBuffer.allocate(first.length + second.length).put(first).put(second).array();
  }
}
