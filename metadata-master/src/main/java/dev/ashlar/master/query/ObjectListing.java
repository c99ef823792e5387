package dev.ashlar.master.query;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Lists the objects of an S3 bucket, which is a directory tree whose paths are the objects' keys.
 * It walks the tree in the order of those keys, for one page of {@link ObjectRequest.ListObjects}.
 *
 * <p>Entries are stored in the order of their names, but a directory sorts as its name and a slash:
 * {@code a-b}, {@code a.b}, {@code a/x}. So a directory waits on a stack until a name after it
 * turns up.
 *
 * <p>A common prefix is listed at the first object that has it, so directories without objects do
 * not show. In the tree of old versions, a directory is both a key and the start of longer keys.
 */
final class ObjectListing {
  /** Bounds the work among directories that have no objects. */
  private static final int MAX_STEPS = 8_192;

  private static final int MAX_REPLY_BYTES = 1 << 20;
  private static final int SCAN_ROWS = 128;
  private static final int PROBE_ROWS = 2;
  private static final List<String> XATTRS =
      List.of(ObjectCommand.DIGEST, ObjectCommand.CONTENT_VERSION);

  /** Longer digest attributes are left out of listings. Gateways never write them. */
  private static final int MAX_DIGEST_BYTES = 4096;

  enum Kind {
    OBJECTS,
    CURRENT_VERSIONS,
    OLD_VERSIONS
  }

  /** The key of a directory ends with a slash, unless it stands for its old versions. */
  private record Child(byte[] key, EntryRow entry) {}

  private final Tables t;
  private final ObjectRequest.ListObjects request;
  private final byte[] prefix;
  private final byte[] delimiter;
  private final List<ObjectReply.Item> items = new ArrayList<>();
  private final Kind kind;
  private final boolean versioned;
  private byte[] from;

  /** The last directory that was listed as a common prefix. */
  private byte[] finished = {0};

  private byte @Nullable [] next;
  private int steps;
  private int replyBytes;

  ObjectListing(Tables t, ObjectRequest.ListObjects request, Kind kind) {
    QueryLimits.require(request.limit(), ObjectRequest.MAX_ITEMS);
    this.kind = kind;
    versioned = BucketTable.of(t, request.bucket()).isVersioned();

    this.t = t;
    this.request = request;
    prefix = request.prefix().getBytes(UTF_8);
    delimiter = request.delimiter().getBytes(UTF_8);
    from = Arrays.compareUnsigned(request.from(), prefix) > 0 ? request.from() : prefix;
  }

  /** Merges the current and the old versions, as far as both walks have come. */
  static ObjectReply.Page versions(Tables t, ObjectRequest.ListObjects request) {
    NavigableMap<byte[], ObjectReply.Item> merged = new TreeMap<>(Arrays::compareUnsigned);
    byte[] next = null;
    for (Kind kind : List.of(Kind.OLD_VERSIONS, Kind.CURRENT_VERSIONS)) {
      ObjectReply.Page page = new ObjectListing(t, request, kind).page();
      page.items()
          .forEach(item ->
              merged.merge(
                  position(item), item, (old, current) -> isLocked(t, old) ? old : current));
      if (page.next() != null && (next == null || Arrays.compareUnsigned(page.next(), next) < 0)) {
        next = page.next();
      }
    }
    return new ObjectReply.Page(
        List.copyOf((next == null ? merged : merged.headMap(next)).values()), next);
  }

  private static boolean isLocked(Tables t, ObjectReply.Item item) {
    return item.node() != null && ObjectLocks.isLocked(t, item.node().attr().inode());
  }

  private static byte[] position(ObjectReply.Item item) {
    byte[] key = item.key().getBytes(UTF_8);
    return item.node() == null
        ? key
        : position(key, ObjectVersion.parse(item.node().xattr(ObjectVersion.XATTR)).id());
  }

  private static byte[] position(byte[] key, long id) {
    return concat(key, ('\0' + ObjectVersion.format(id)).getBytes(UTF_8));
  }

  ObjectReply.Page page() {
    String top = request.directoryKey();
    KeyPath path = KeyPath.of(t, request.bucket(), top);
    boolean hidden = versioned ? VersionChain.isReserved(path.names()) : kind == Kind.OLD_VERSIONS;
    Attr directory =
        hidden
            ? null
            : (kind == Kind.OLD_VERSIONS ? VersionChain.of(t, path).archive() : path).target();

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
    if (base.length > 0
        && kind != Kind.OLD_VERSIONS
        && KeyPath.hasDigest(t, directory)
        && (kind != Kind.OBJECTS || !KeyPath.isDeleted(t, directory))
        && !addCurrent(base, Inodes.existing(t, directory).attr())) {
      return false;
    }
    byte[] table = Table.ENTRIES.key(directory);
    byte[] reserved = Table.ENTRIES.key(directory, ObjectVersion.RESERVED);
    byte[] start = start(base);
    Deque<Child> waiting = waitingAt(table, base, start);
    byte[] position = concat(table, start);
    boolean probes = kind == Kind.OLD_VERSIONS || commonPrefix(base) != null;
    for (int limit = probes ? PROBE_ROWS : SCAN_ROWS;
        !startsWith(base, finished);
        limit = Math.min(4 * limit, SCAN_ROWS)) {
      List<Tables.Found<EntryRow>> rows = t.page(EntryRow.class, table, position, limit);
      for (Tables.Found<EntryRow> row : rows) {
        if ((versioned && startsWith(row.key(), reserved))
            || SafetyDetails.isPrivate(t, row.row().inode())) {
          continue;
        }
        byte[] key = concat(base, Arrays.copyOfRange(row.key(), table.length, row.key().length));
        while (!waiting.isEmpty() && Arrays.compareUnsigned(waiting.element().key, key) < 0) {
          if (!visit(waiting.pop())) {
            return false;
          }
        }
        boolean isDirectory = row.row().type() == FileType.DIRECTORY;
        if (isDirectory == (kind == Kind.OLD_VERSIONS) && !visit(new Child(key, row.row()))) {
          return false;
        }
        if (isDirectory) {
          waiting.push(new Child(concat(key, new byte[] {'/'}), row.row()));
        }
      }
      if (rows.size() < limit) {
        return waiting.stream().allMatch(this::visit);
      }
      byte[] last = rows.getLast().key();
      position = versioned && startsWith(last, reserved) ? Keys.after(reserved) : Keys.next(last);
    }
    return true;
  }

  /** The first name to list in a directory, with a slash if {@link #from} lies below that name. */
  private byte[] start(byte[] base) {
    if (!startsWith(from, base)) {
      return new byte[0];
    }
    int slash = endOf(new byte[] {'/'}, from, base.length);
    int nul = endOf(new byte[] {0}, from, base.length);
    int end = slash >= 0 ? slash : nul >= 0 ? nul - 1 : from.length;
    return Arrays.copyOfRange(
        from, base.length, Math.min(end, base.length + Keys.MAX_NAME_BYTES + 1));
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
          if (row.key().length == key.length
              && row.row().type() == FileType.DIRECTORY
              && !SafetyDetails.isPrivate(t, row.row().inode())) {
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
    if (startsWith(key, finished)) {
      return true;
    }
    if (stopsAt(key)) {
      return false;
    }
    steps++;
    if (key.length > ObjectRequest.MAX_KEY_BYTES
        || FileNames.hasEscapes(FileNames.fromBytes(key))) {
      return true;
    }
    // A client's marker has a NUL. Where a page ended for lack of steps, the prefix is still due.
    byte[] common = commonPrefix(key);
    if (common != null
        && Arrays.compareUnsigned(common, from) < 0
        && endOf(new byte[] {0}, from, 0) > 0) {
      return skip(common);
    }
    long inode = child.entry.inode();
    if (key[key.length - 1] == '/') {
      return enter(inode, key);
    }
    if (kind == Kind.OLD_VERSIONS) {
      return addOld(key, inode);
    }
    Attr file = Inodes.existing(t, inode).attr();
    return !KeyPath.isRegularFile(file) || addCurrent(key, file);
  }

  /** Ends the page before a position if it is full. Every page makes progress. */
  private boolean stopsAt(byte[] position) {
    if (Arrays.compareUnsigned(position, from) > 0 && isFull()) {
      next = position;
    }
    return next != null;
  }

  private byte @Nullable [] commonPrefix(byte[] key) {
    int cut = delimiter.length == 0 ? -1 : endOf(delimiter, key, prefix.length);
    return cut < 0 ? null : Arrays.copyOf(key, cut);
  }

  private boolean rollUp(byte[] common) {
    add(common, null);
    return skip(common);
  }

  /** Leaves out the keys with a prefix. Unless that is a directory, the walk starts again. */
  private boolean skip(byte[] common) {
    if (common[common.length - 1] == '/') {
      finished = common;
    } else {
      next = concat(common, new byte[] {(byte) 0xff}); // UTF-8 has no such byte
    }
    return next == null;
  }

  private boolean addCurrent(byte[] key, Attr attr) {
    byte[] common = commonPrefix(key);
    if (common != null) {
      return rollUp(common);
    }
    ObjectVersion version =
        kind == Kind.OBJECTS
            ? null
            : versioned && !attr.isDirectory()
                ? Objects.requireNonNull(chain(key).current()).version()
                : new ObjectVersion(
                    0, true, false, !attr.isDirectory() || !KeyPath.isDeleted(t, attr.inode()));
    if (Arrays.compareUnsigned(version == null ? key : position(key, version.id()), from) >= 0) {
      add(key, node(attr, version));
    }
    return true;
  }

  private boolean addOld(byte[] key, long directory) {
    byte[] common = commonPrefix(key);
    if (common != null) {
      return VersionChain.old(t, directory, 0, SCAN_ROWS).isEmpty() || rollUp(common);
    }
    long fromId = firstId(key);
    List<VersionChain.Entry> old =
        fromId < 0
            ? List.of()
            : VersionChain.old(
                t, directory, fromId, Math.max(0, request.limit() - items.size()) + SCAN_ROWS);
    for (VersionChain.Entry entry : old) {
      ObjectVersion version =
          entry.version().isNull() ? chain(key).named(entry).version() : entry.version();
      if (stopsAt(position(key, version.id()))) {
        return false;
      }
      boolean latest =
          version.deleteMarker()
              && entry.equals(old.getFirst())
              && entry.isSameFile(chain(key).find(""));
      add(
          key,
          node(
              entry.attr(),
              new ObjectVersion(version.id(), version.isNull(), version.deleteMarker(), latest)));
    }
    return true;
  }

  private VersionChain chain(byte[] key) {
    return VersionChain.of(t, KeyPath.of(t, request.bucket(), new String(key, UTF_8)));
  }

  /** The lowest id of a key whose position is not before {@link #from}; negative for none. */
  private long firstId(byte[] key) {
    if (Arrays.compareUnsigned(position(key, 0), from) >= 0) {
      return 0;
    }
    int length = position(key, 0).length;
    long id =
        from.length < length
            ? -1
            : ObjectVersion.parseId(
                new String(from, key.length + 1, length - key.length - 1, UTF_8));
    return id < 0 || from.length == length ? id : id + 1;
  }

  private ObjectReply.Node node(Attr attr, @Nullable ObjectVersion version) {
    ObjectReply.Node node = node(t, attr, XATTRS, version);
    return new ObjectReply.Node(
        attr,
        node.xattrs().stream().filter(xattr -> xattr.value().length <= MAX_DIGEST_BYTES).toList());
  }

  private void add(byte[] key, ObjectReply.@Nullable Node node) {
    items.add(new ObjectReply.Item(new String(key, UTF_8), node));
    replyBytes +=
        key.length
            + (node == null
                ? 0
                : node.xattrs().stream().mapToInt(xattr -> xattr.value().length).sum());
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

  static ObjectReply.Node node(
      Tables t, Attr attr, List<String> wanted, @Nullable ObjectVersion version) {
    List<CommitFiles.Xattr> xattrs = new ArrayList<>();
    if (version != null) {
      xattrs.add(new CommitFiles.Xattr(ObjectVersion.XATTR, version.toBytes()));
    }
    for (String name : wanted.subList(0, Math.min(wanted.size(), MAX_XATTRS))) {
      byte[] value =
          FileNames.toBytes(name).length > Keys.MAX_NAME_BYTES
              ? null
              : t.bytes(Inodes.xattrKey(attr.inode(), name));
      if (value != null) {
        xattrs.add(new CommitFiles.Xattr(name, value));
      }
    }
    return new ObjectReply.Node(attr, xattrs);
  }

  static final int MAX_XATTRS = 10;
}
