package dev.ashlar.mount.fuse;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.FileStat;
import dev.ashlar.protocol.FileNames;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Decodes requests into calls of a file system. Offsets follow the fuse_*_in structures. */
final class Dispatcher {
  private static final int MAJOR = 7;
  private static final int MINOR = 39;
  private static final short MAX_BACKGROUND = 64;
  private static final short CONGESTION_THRESHOLD = 48;
  private static final long MAX_COPY_BYTES = 1 << 30;

  private static final int ASYNC_READ = 1;
  private static final int POSIX_LOCKS = 1 << 1;
  private static final int EXPORT_SUPPORT = 1 << 4;
  private static final int BIG_WRITES = 1 << 5;
  private static final int DONT_MASK = 1 << 6;
  private static final int FLOCK_LOCKS = 1 << 10;
  private static final int DO_READDIRPLUS = 1 << 13;
  private static final int ASYNC_DIO = 1 << 15;
  private static final int PARALLEL_DIROPS = 1 << 18;
  private static final int POSIX_ACL = 1 << 20;
  private static final int MAX_PAGES = 1 << 22;
  private static final int CACHE_SYMLINKS = 1 << 23;
  private static final int HANDLE_KILLPRIV_V2 = 1 << 28;
  private static final int INIT_EXT = 1 << 30;
  private static final int EXT_DIRECT_IO_ALLOW_MMAP = 1 << 4;

  private static final int SET_MODE = 1;
  private static final int SET_UID = 1 << 1;
  private static final int SET_GID = 1 << 2;
  private static final int SET_SIZE = 1 << 3;
  private static final int SET_ATIME = 1 << 4;
  private static final int SET_MTIME = 1 << 5;
  private static final int SET_HANDLE = 1 << 6;
  private static final int SET_KILL_SUIDGID = 1 << 11;

  private static final int WRITE_CACHE = 1;
  private static final int WRITE_KILL_SUIDGID = 4;
  private static final int XATTR_CREATE = 1;
  private static final int XATTR_REPLACE = 2;
  private static final int SEEK_HOLE = 4;
  private static final int LK_FLOCK = 1;
  private static final int F_RDLCK = 0;
  private static final int F_WRLCK = 1;
  private static final int F_UNLCK = 2;

  private static final Set<Opcode> READS =
      EnumSet.of(
          Opcode.LOOKUP,
          Opcode.GETATTR,
          Opcode.READLINK,
          Opcode.READ,
          Opcode.LSEEK,
          Opcode.READDIR,
          Opcode.READDIRPLUS,
          Opcode.GETXATTR,
          Opcode.LISTXATTR);

  private final FuseFileSystem fs;
  private final NameOperations names;
  private final FileOperations files;
  private final ReplyEncoder encoder;
  private final Map<Long, DirectoryOperations.Cursor> cursors = new ConcurrentHashMap<>();
  private final AtomicLong lastCursor = new AtomicLong();

  Dispatcher(FuseFileSystem fs) {
    this.fs = fs;
    names = fs.names();
    files = fs.files();
    encoder = new ReplyEncoder(fs.attributes().preferredIoBytes());
  }

  /** Appends the body of the reply to {@code out}. */
  void dispatch(FuseRequest in, ByteBuffer out) throws IOException {
    if (in.opcode() == Opcode.COPY_FILE_RANGE) {
      names.confirm(in.node()); // it writes what it reads
    }
    try {
      run(in, out);
    } finally { // a name that is missing is a result too
      if (READS.contains(in.opcode())) {
        names.confirm(in.node());
      }
    }
  }

  private void run(FuseRequest in, ByteBuffer out) throws IOException {
    long node = in.node();
    switch (in.opcode()) {
      case INIT -> init(in, out);
      case DESTROY -> {}
      case LOOKUP -> encoder.entry(out, names.lookup(node, in.name(0)));
      case MKDIR -> encoder.entry(out, names.mkdir(in.newNode(8, in.intAt(0), in.intAt(4))));
      case MKNOD ->
          encoder.entry(out, names.mknod(in.newNode(16, in.intAt(0), in.intAt(8)), in.intAt(4)));
      case SYMLINK ->
          encoder.entry(out, names.symlink(in.newNode(0, 0777, 0), in.text(in.after(0))));
      case LINK -> encoder.entry(out, names.link(in.longAt(0), node, in.name(8)));
      case READLINK -> out.put(FileNames.toBytes(names.readlink(node)));
      case UNLINK -> names.unlink(node, in.name(0));
      case RMDIR -> names.rmdir(node, in.name(0));
      case RENAME -> names.rename(node, in.name(8), in.longAt(0), in.name(in.after(8)), 0);
      case RENAME2 ->
          names.rename(node, in.name(16), in.longAt(0), in.name(in.after(16)), in.intAt(8));
      case GETATTR -> encoder.attributes(out, fs.attributes().getattr(node));
      case SETATTR -> encoder.attributes(out, fs.attributes().setattr(node, update(in)));
      case STATFS -> encoder.capacity(out, fs.attributes().statfs(node));
      case CREATE, TMPFILE -> create(in, out);
      case OPEN -> encoder.opened(out, files.open(node, in.intAt(0)));
      case READ ->
          out.position(
              out.position() + files.read(in.longAt(0), in.longAt(8), MemorySegment.ofBuffer(out)));
      case WRITE -> write(in, out);
      case FALLOCATE -> files.fallocate(in.longAt(0), in.intAt(24), in.longAt(8), in.longAt(16));
      case LSEEK -> out.putLong(files.seek(in.longAt(0), in.longAt(8), in.intAt(16) == SEEK_HOLE));
      case COPY_FILE_RANGE -> copy(in, out);
      case FSYNC -> files.fsync(in.longAt(0));
      case FLUSH -> flush(in.longAt(0), in.longAt(16));
      case RELEASE -> release(in.longAt(0));
      case OPENDIR -> opendir(node, out);
      case READDIR, READDIRPLUS -> readdir(in, out);
      case FSYNCDIR -> fs.directories().fsyncdir(node);
      case RELEASEDIR -> Objects.requireNonNull(cursors.remove(in.longAt(0))).close();
      case GETXATTR ->
          encoder.xattr(out, supported(fs.xattrs()).get(node, in.text(8)), in.intAt(0));
      case SETXATTR -> setxattr(in);
      case LISTXATTR -> listxattr(in, out);
      case REMOVEXATTR -> supported(fs.xattrs()).remove(node, in.text(0));
      case GETLK, SETLK, SETLKW -> lock(in, out);
      default -> throw new Errno(Errno.ENOSYS, "request");
    }
  }

  private static <T> T supported(@Nullable T operations) {
    if (operations == null) {
      throw new Errno(Errno.ENOSYS, "request");
    }
    return operations;
  }

  void forget(FuseRequest in) {
    if (in.opcode() == Opcode.FORGET) {
      names.forget(in.node(), in.longAt(0));
      return;
    }
    for (long i = 0; i < in.intAt(0); i++) {
      names.forget(in.longAt(8 + 16 * i), in.longAt(16 + 16 * i));
    }
  }

  /** Omits WRITEBACK_CACHE, with which the kernel ignores foreign size changes. */
  private void init(FuseRequest in, ByteBuffer out) {
    int wanted = ASYNC_READ | BIG_WRITES | PARALLEL_DIROPS | MAX_PAGES | CACHE_SYMLINKS | INIT_EXT;
    if (fs.locks() != null) {
      wanted |= POSIX_LOCKS | FLOCK_LOCKS;
    }
    for (FuseFileSystem.Feature feature : fs.features()) {
      wanted |=
          switch (feature) {
            case READDIRPLUS -> DO_READDIRPLUS;
            case CLEARS_SETID -> HANDLE_KILLPRIV_V2;
            case ASYNC_DIRECT_IO -> ASYNC_DIO;
            case ACLS -> POSIX_ACL | DONT_MASK;
            case FILE_HANDLES -> EXPORT_SUPPORT;
            case INTERRUPTS, BOUNDED_MEMORY -> 0;
          };
    }
    out.putInt(MAJOR).putInt(Math.min(in.intAt(4), MINOR));
    out.putInt(in.intAt(8)).putInt(in.intAt(12) & wanted);
    out.putShort(MAX_BACKGROUND).putShort(CONGESTION_THRESHOLD).putInt(FuseChannel.MAX_IO_BYTES);
    out.putInt(1); // time granularity in ns
    out.putShort((short) (FuseChannel.MAX_IO_BYTES / FuseChannel.PAGE)).putShort((short) 0);
    out.putInt(in.hasFlag(12, INIT_EXT) ? in.intAt(16) & EXT_DIRECT_IO_ALLOW_MMAP : 0);
    out.put(new byte[28]);
  }

  /** The kernel sends an empty update where it would have cleared setuid, as for fallocate. */
  private static AttributeOperations.Update update(FuseRequest in) {
    return new AttributeOperations.Update(
        in.hasFlag(0, SET_HANDLE) ? in.longAt(8) : null,
        in.hasFlag(0, SET_SIZE) ? in.longAt(16) : null,
        in.hasFlag(0, SET_MODE) ? in.intAt(68) & 07777 : null,
        in.hasFlag(0, SET_UID) ? in.intAt(76) : null,
        in.hasFlag(0, SET_GID) ? in.intAt(80) : null,
        in.hasFlag(0, SET_ATIME) ? new FileStat.Time(in.longAt(32), in.intAt(56)) : null,
        in.hasFlag(0, SET_MTIME) ? new FileStat.Time(in.longAt(40), in.intAt(60)) : null,
        in.hasFlag(0, SET_KILL_SUIDGID) || in.intAt(0) == 0);
  }

  private void create(FuseRequest in, ByteBuffer out) throws IOException {
    NewNode node = in.newNode(16, in.intAt(4), in.intAt(8));
    FileOperations.CreateReply created =
        in.opcode() == Opcode.CREATE
            ? files.create(node, in.intAt(0))
            : files.createUnnamed(node, in.intAt(0));
    encoder.entry(out, created.info());
    encoder.opened(out, created.open());
  }

  private void write(FuseRequest in, ByteBuffer out) throws IOException {
    int length = in.intAt(16);
    int flags = in.hasFlag(20, WRITE_CACHE) ? 0 : in.intAt(32); // mapped pages never append
    files.write(
        in.longAt(0),
        in.longAt(8),
        in.slice(40, length),
        flags,
        in.hasFlag(20, WRITE_KILL_SUIDGID));
    out.putInt(length).putInt(0);
  }

  private void copy(FuseRequest in, ByteBuffer out) throws IOException {
    long length = Math.min(in.longAt(40), MAX_COPY_BYTES);
    long copied = files.copy(in.longAt(0), in.longAt(8), in.longAt(24), in.longAt(32), length);
    out.putInt((int) copied).putInt(0);
  }

  private void flush(long handle, long owner) throws IOException {
    try {
      files.flush(handle);
    } finally {
      if (fs.locks() != null) {
        fs.locks().closed(new LockOperations.Requester(handle, owner, false));
      }
    }
  }

  private void release(long handle) throws IOException {
    try {
      if (fs.locks() != null) {
        fs.locks().released(handle);
      }
    } finally {
      files.release(handle);
    }
  }

  private void opendir(long node, ByteBuffer out) throws IOException {
    long handle = lastCursor.incrementAndGet();
    cursors.put(handle, fs.directories().opendir(node));
    encoder.opened(out, new FileOperations.OpenReply(handle, FileOperations.PageCache.DROP));
  }

  private void readdir(FuseRequest in, ByteBuffer out) throws IOException {
    DirectoryOperations.Cursor cursor = Objects.requireNonNull(cursors.get(in.longAt(0)));
    long offset = in.longAt(8);
    synchronized (cursor) {
      cursor.read(
          offset, new DirectoryReply(encoder, out, offset, in.opcode() == Opcode.READDIRPLUS));
    }
  }

  private void setxattr(FuseRequest in) throws IOException {
    byte[] value = in.slice(in.after(8), in.intAt(0)).toArray(JAVA_BYTE);
    supported(fs.xattrs())
        .set(
            in.node(),
            in.text(8),
            value,
            in.hasFlag(4, XATTR_CREATE),
            in.hasFlag(4, XATTR_REPLACE));
  }

  private void listxattr(FuseRequest in, ByteBuffer out) throws IOException {
    ByteArrayOutputStream list = new ByteArrayOutputStream();
    for (String name : supported(fs.xattrs()).list(in.node())) {
      list.writeBytes(FileNames.toBytes(name));
      list.write(0);
    }
    encoder.xattr(out, list.toByteArray(), in.intAt(0));
  }

  private void lock(FuseRequest in, ByteBuffer out) throws IOException {
    LockOperations locks = supported(fs.locks());
    var requester =
        new LockOperations.Requester(in.longAt(0), in.longAt(8), in.hasFlag(40, LK_FLOCK));
    long last = in.longAt(24);
    int type = in.intAt(32);
    var lock =
        new LockOperations.ByteLock(
            Math.min(in.longAt(16), Long.MAX_VALUE - 1),
            last == Long.MAX_VALUE ? last : last + 1,
            type == F_WRLCK,
            in.intAt(36));
    if (in.opcode() == Opcode.GETLK) {
      Optional<LockOperations.ByteLock> conflict = locks.conflict(requester, lock);
      LockOperations.ByteLock shown = conflict.orElse(lock);
      out.putLong(shown.start())
          .putLong(shown.end() == Long.MAX_VALUE ? shown.end() : shown.end() - 1);
      out.putInt(conflict.map(other -> other.exclusive() ? F_WRLCK : F_RDLCK).orElse(F_UNLCK))
          .putInt(shown.pid());
    } else if (type == F_UNLCK) {
      locks.unlock(requester, lock);
    } else if (!locks.lock(requester, lock, in.opcode() == Opcode.SETLKW)) {
      throw new Errno(Errno.EAGAIN, "lock");
    }
  }
}
