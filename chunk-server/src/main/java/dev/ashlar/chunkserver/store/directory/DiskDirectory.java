package dev.ashlar.chunkserver.store.directory;

import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.LinuxFiles;
import dev.ashlar.chunkserver.store.io.Mount;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.BootId;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.Exposure;
import java.io.IOException;
import java.io.StringReader;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Properties;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A data directory in the real file system, locked against use by a second server.
 *
 * <pre>
 * disk.identity   text: format, disk, cluster, crc (CRC32C of the lines before it, hex)
 * masters.stamp   text: the masters' stamp in hex, a space, CRC32C of that hex text
 * archive/        the archive of the metadata; see ArchiveFolder
 * metadata.manifest where a backup of the metadata is that a client has stored; see RecordFile
 * metadata.notes  what releases before 0.7.0 noted about the changes since such a backup
 * revocations     see StoredRevocations
 * lock            locked while in use
 * write.test      exists while the disk is tested
 * log/            segment files
 * index/          see IndexFiles
 * </pre>
 */
public final class DiskDirectory implements DiskHome {
  static final int FORMAT = 1;

  /** The same format on an SSD. Releases that would take it for a hard disk refuse this number. */
  private static final int SSD_FORMAT = 2;

  /** Some file systems are created with this directory, which only root can read. */
  private static final String LOST_AND_FOUND = "lost+found";

  private static final int SECTOR_BYTES = 512;
  public static final String MANIFEST = "metadata.manifest";
  public static final String NOTES = "metadata.notes";
  public static final String ARCHIVE = "archive";
  public static final String IDENTITY = "disk.identity";
  private static final String STAMP = "masters.stamp";
  private static final String LOCK = "lock";
  private static final String LOG = "log";
  private static final String INDEX = "index";
  private static final String WRITE_TEST = "write.test";
  private static final Logger LOGGER = LoggerFactory.getLogger(DiskDirectory.class);

  private final Path directory;
  private final FileChannel lock;
  private final DiskIo.Opener source;
  private final long disk;
  private final boolean ssd;
  private final boolean readOnly;
  private final IndexFiles index;
  private final ArchiveFolder archive;
  private volatile long cluster;

  private DiskDirectory(
      Path directory, FileChannel lock, DiskIo.Opener source, Identity identity, boolean readOnly) {
    this.readOnly = readOnly;
    this.source = source;
    this.directory = directory;
    this.lock = lock;
    disk = identity.disk();
    cluster = identity.cluster();
    ssd = identity.ssd();
    index = new IndexFiles(directory.resolve(INDEX), disk, readOnly);
    archive = new ArchiveDirectory(directory.resolve(ARCHIVE));
  }

  /**
   * @param cluster 0 until the disk is bound to one
   */
  public record Identity(long disk, long cluster, boolean ssd) {}

  /** Locks a directory and reads its identity. A missing or empty directory is formatted. */
  public static DiskDirectory open(Path directory, DiskIo.Opener source) throws IOException {
    return open(directory, false, source);
  }

  static DiskDirectory open(Path directory, boolean ssd, DiskIo.Opener source) throws IOException {
    requireClass(directory, ssd);
    FileChannel lock;
    try {
      Files.createDirectories(directory);
      if (Files.notExists(directory.resolve(IDENTITY))) {
        requireEmpty(directory); // before the lock file is created
      }
      LocalFiles.createPrivateDirectory(directory, LOG, INDEX, ARCHIVE, MANIFEST, NOTES);
      lock = lock(directory, false);
    } catch (AccessDeniedException e) {
      throw denied(directory, e);
    }
    return open(directory, ssd, source, lock, false);
  }

  /** Fails if the device cannot be read, even if its pages are cached. */
  public static DiskDirectory openReadOnly(Path directory, boolean ssd, DiskIo.Opener source)
      throws IOException {
    LinuxFiles.evictFromCache(directory.resolve(IDENTITY), 0, 0);
    requireClass(directory, ssd);
    return open(directory, ssd, source, lock(directory, true), true);
  }

  private static DiskDirectory open(
      Path directory, boolean ssd, DiskIo.Opener source, FileChannel lock, boolean readOnly)
      throws IOException {
    try {
      Identity identity =
          readOnly || Files.exists(directory.resolve(IDENTITY))
              ? read(directory)
              : format(directory, ssd);
      if (!Files.isDirectory(directory.resolve(LOG))) {
        throw new IOException(
            directory
                + " is disk "
                + DiskName.id(identity.disk())
                + ", but its folder '"
                + LOG
                + "' is gone: the data is lost; move the rest away to use the directory as a new disk");
      }
      return new DiskDirectory(directory, lock, source, identity, readOnly);
    } catch (IOException | RuntimeException e) {
      lock.close();
      throw e;
    }
  }

  /** Fails if the directory holds a disk of the other device class. */
  public static void requireClass(Path directory, boolean ssd) throws EnvironmentException {
    try {
      if (read(directory).ssd() == ssd) {
        return;
      }
    } catch (IOException e) {
      return; // it is blank, or opening it reports the fault
    }
    String flag = ssd ? "--disk" : "--ssd";
    throw new EnvironmentException(
        directory + " was formatted with " + flag + ", and a disk keeps its class",
        "give it as "
            + flag
            + ", or drain and remove the disk, empty the directory and add it again",
        null);
  }

  private static EnvironmentException denied(Path file, @Nullable Throwable cause) {
    return new EnvironmentException(
        "Permission denied: " + file, "give the server's user read and write access", cause);
  }

  /**
   * Checks permissions up front, because recovery would mistake an inaccessible file for a damaged
   * one.
   */
  private static void requireAccess(Path folder) throws IOException {
    if (!Files.isDirectory(folder)) {
      return;
    }
    try (Stream<Path> files = Files.list(folder)) {
      for (Path file : Stream.concat(Stream.of(folder), files).toList()) {
        if (Files.exists(file) && !(Files.isReadable(file) && Files.isWritable(file))) {
          throw denied(file, null);
        }
      }
    } catch (AccessDeniedException e) {
      throw denied(folder, e);
    }
  }

  /** A reader takes a shared lock, which needs no write access and still excludes writers. */
  private static FileChannel lock(Path directory, boolean shared) throws IOException {
    Path file = directory.resolve(LOCK);
    FileChannel channel =
        shared
            ? FileChannel.open(Files.exists(file) ? file : directory.resolve(IDENTITY))
            : FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    FileLock acquired = null;
    try {
      acquired = channel.tryLock(0, Long.MAX_VALUE, shared);
    } catch (OverlappingFileLockException e) {
      // This process holds the lock; reported below like any other holder.
    } finally {
      if (acquired == null) {
        channel.close();
      }
    }
    if (acquired == null) {
      throw new IOException(
          directory
              + " is in use by another chunk server: stop that one, or choose another directory. One that was killed keeps its disks while any of them hangs");
    }
    return channel;
  }

  private static Identity format(Path directory, boolean ssd) throws IOException {
    requireEmpty(directory);
    LocalFiles.createPrivateDirectory(directory.resolve(LOG));
    LocalFiles.createPrivateDirectory(directory.resolve(INDEX));
    Exposure.confine(directory);
    long disk = new SecureRandom().nextLong() & Long.MAX_VALUE;
    Identity identity = new Identity(Math.max(1, disk), 0, ssd);
    write(directory, identity);
    return identity;
  }

  /** Whether {@link #open} would format this path. Writes nothing. */
  static boolean isBlank(Path directory) throws IOException {
    if (Files.notExists(directory, LinkOption.NOFOLLOW_LINKS)) {
      return Files.isDirectory(Mount.nearestExisting(directory));
    }
    return Files.isDirectory(directory)
        && Files.isReadable(directory)
        && firstEntry(directory) == null;
  }

  private static void requireEmpty(Path directory) throws IOException {
    String name = firstEntry(directory);
    if (name != null) {
      throw new IOException(
          directory
              + " is not an Ashlar disk (it has no "
              + IDENTITY
              + ") and not empty (it has "
              + name
              + "): choose an empty directory, or restore the file");
    }
  }

  /** An entry other than the leftovers of an interrupted format, null if there is none. */
  private static @Nullable String firstEntry(Path directory) throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        String name = String.valueOf(file.getFileName());
        boolean expected =
            name.equals(LOCK)
                || name.equals(LOST_AND_FOUND)
                || name.equals(Exposure.MARKER)
                || name.equals(IDENTITY + ".new")
                || (name.equals(LOG) || name.equals(INDEX)) && isEmptyFolder(file);
        if (!expected) {
          return name;
        }
      }
    }
    return null;
  }

  private static boolean isEmptyFolder(Path folder) throws IOException {
    if (!Files.isDirectory(folder)) {
      return false;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
      return !files.iterator().hasNext();
    }
  }

  /** Reads the identity of a disk without locking it. */
  public static Identity read(Path directory) throws IOException {
    String text;
    try {
      text = Files.readString(directory.resolve(IDENTITY), StandardCharsets.UTF_8);
    } catch (NoSuchFileException e) {
      throw e;
    } catch (AccessDeniedException e) {
      throw denied(directory.resolve(IDENTITY), e);
    } catch (CharacterCodingException e) {
      throw new IOException(damaged(directory), e);
    } catch (IOException e) {
      if (LinuxFiles.cannotOpen(directory.resolve(IDENTITY), e) instanceof AshlarException limit) {
        throw limit;
      }
      throw new IOException(
          directory.resolve(IDENTITY)
              + " cannot be read ("
              + e.getMessage()
              + "): check the device and its cable, or replace the disk",
          e);
    }
    int end = text.indexOf("crc=");
    Properties values = new Properties();
    values.load(new StringReader(text));
    String format = values.getProperty("format", "");
    boolean ssd = format.equals(Integer.toString(SSD_FORMAT));
    if (!ssd && !format.equals(Integer.toString(FORMAT))) {
      throw new IOException(
          directory
              + " has disk format '"
              + format
              + "', but this program knows only "
              + FORMAT
              + " and "
              + SSD_FORMAT
              + ": use the version of Ashlar that wrote it, or a newer one");
    }
    try {
      if (end >= 0 && values.getProperty("crc", "").equals(crc(text.substring(0, end)))) {
        return new Identity(
            Long.parseLong(values.getProperty("disk", "")),
            Long.parseLong(values.getProperty("cluster", "")),
            ssd);
      }
    } catch (NumberFormatException e) {
      throw new IOException(damaged(directory), e);
    }
    throw new IOException(damaged(directory));
  }

  private static String damaged(Path directory) {
    return directory.resolve(IDENTITY)
        + " is damaged: restore it, or empty the directory to use it as a new disk";
  }

  private static void write(Path directory, Identity identity) throws IOException {
    String text =
        "format="
            + (identity.ssd() ? SSD_FORMAT : FORMAT)
            + "\ndisk="
            + identity.disk()
            + "\ncluster="
            + identity.cluster()
            + "\n";
    AtomicFile.replace(
        directory.resolve(IDENTITY),
        (text + "crc=" + crc(text) + "\n").getBytes(StandardCharsets.UTF_8));
  }

  private static String crc(String text) {
    return HexFormat.of().toHexDigits(Checksums.crc(StandardCharsets.UTF_8.encode(text)));
  }

  @Override
  public Path path() {
    return directory;
  }

  @Override
  public ArchiveFolder archive() {
    return archive;
  }

  private Path log() {
    return directory.resolve(LOG);
  }

  @Override
  public long disk() {
    return disk;
  }

  @Override
  public boolean isReadOnly() {
    return readOnly;
  }

  @Override
  public void testWriting() throws IOException {
    check();
    Path file = directory.resolve(WRITE_TEST);
    try {
      Files.write(file, new byte[SECTOR_BYTES]);
      LocalFiles.sync(file);
    } catch (AccessDeniedException e) {
      throw denied(directory, e);
    } catch (IOException e) {
      if (!LinuxFiles.isOutOfSpace(directory, e)) {
        throw LinuxFiles.cannotOpen(
            directory, new IOException("Cannot write to " + directory + ": " + e.getMessage(), e));
      }
    }
    Files.deleteIfExists(file);
  }

  @Override
  public byte[] readStamp() throws IOException {
    Path file = directory.resolve(STAMP);
    if (Files.notExists(file)) {
      return new byte[0];
    }
    try {
      String[] fields = Files.readString(file).strip().split(" ", -1);
      if (fields.length == 2 && fields[1].equals(crc(fields[0]))) {
        return HexFormat.of().parseHex(fields[0]);
      }
      LOGGER.warn("Ignoring {}: checksum mismatch", file);
    } catch (IOException e) {
      LOGGER.warn("Ignoring {}: {}", file, e.toString());
    }
    return new byte[0];
  }

  @Override
  public void writeStamp(byte[] stamp) throws IOException {
    check();
    String hex = HexFormat.of().formatHex(stamp);
    byte[] line = (hex + " " + crc(hex) + "\n").getBytes(StandardCharsets.UTF_8);
    Path file = directory.resolve(STAMP);
    try {
      if (file.toFile().length() == line.length && line.length <= SECTOR_BYTES) {
        // Atomic too. A new file would stall a hard disk, and all its stripes, for six seeks.
        Files.write(file, line, StandardOpenOption.WRITE, StandardOpenOption.DSYNC);
      } else {
        AtomicFile.replace(file, line);
      }
    } catch (IOException e) {
      throw LinuxFiles.isOutOfSpace(directory, e)
          ? new NoSpaceException("The file system of " + directory + " is full", e)
          : e;
    }
  }

  @Override
  public Mount mount() throws IOException {
    Mount local = Mount.of(directory);
    return !BootId.isAvailable() || local.equals(Mount.UNKNOWN)
        ? Mount.UNKNOWN
        : new Mount(
            local.point(),
            local.type(),
            BootId.readLine().strip() + "/" + local.pool(),
            local.root());
  }

  @Override
  public DiskIo openLog() throws IOException {
    return source.open(log());
  }

  @Override
  public long cluster() {
    return cluster;
  }

  @Override
  public synchronized void adopt(long wanted) throws IOException {
    if (cluster == wanted) {
      return;
    }
    if (cluster != 0 || wanted == 0) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Disk "
              + DiskName.id(disk)
              + " at "
              + directory
              + " belongs to cluster "
              + cluster
              + ", not to "
              + wanted);
    }
    write(directory, new Identity(disk, wanted, ssd));
    cluster = wanted;
  }

  @Override
  public void check() throws IOException {
    Identity now;
    try {
      if (readOnly) { // no write would reveal a dead device
        LinuxFiles.evictFromCache(directory.resolve(IDENTITY), 0, 0);
      }
      now = read(directory);
    } catch (NoSuchFileException e) {
      throw new IOException("The directory " + directory + " is gone", e);
    } catch (IOException e) {
      throw LinuxFiles.cannotOpen(directory.resolve(IDENTITY), e);
    }
    if (now.disk() != disk || !Files.isDirectory(log())) {
      throw new IOException(
          "The directory " + directory + " is not disk " + DiskName.id(disk) + " any more");
    }
  }

  @Override
  public boolean prepareIndex() throws IOException {
    if (!readOnly) {
      requireAccess(log());
      requireAccess(directory.resolve(INDEX));
    }
    if (index.prepare()) {
      return true;
    }
    resetIndex();
    return false;
  }

  @Override
  public OrderedStore openIndex() throws IOException {
    return index.open();
  }

  @Override
  public void resetIndex() throws IOException {
    if (!readOnly) {
      testWriting(); // an index that was unreadable only with its whole device is worth keeping
    }
    index.reset();
  }

  @Override
  public boolean indexMayBeTorn() throws IOException {
    return index.mayBeTorn();
  }

  @Override
  public void markIndexClean() throws IOException {
    check();
    index.markClean();
  }

  @Override
  public void suspectIndex() throws IOException {
    check();
    index.suspect();
  }

  @Override
  public void close() throws IOException {
    lock.close();
  }
}
