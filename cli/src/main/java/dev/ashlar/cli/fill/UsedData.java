package dev.ashlar.cli.fill;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The content of a used cluster: packed small files, versioned objects, aged volumes with rotating
 * snapshots, and as many large files as a level of fill takes. All bytes follow from a seed. An
 * attribute of {@link #ROOT} holds the parameters, so any process can verify them. Not thread-safe.
 */
public final class UsedData {
  public static final String NAME = "used";
  public static final String ROOT = "/" + NAME;

  /** The level of fill of a used cluster, as {@code df} shows it for files. */
  public static final int PERCENT = 75;

  private static final List<String> VOLUMES = List.of(NAME + "-1", NAME + "-2");

  /** The paths that the content takes. */
  static final List<String> PATHS =
      Stream.concat(
              Stream.of(ROOT, VersionedObjects.PATH),
              VOLUMES.stream().map(name -> VolumeFiles.DIRECTORY + "/" + name))
          .toList();

  private static final String LARGE = ROOT + "/large";
  private static final int FILES_PER_DIRECTORY = 500;
  private static final String MANIFEST = "user.ashlar-fill";

  /** The manifest until all but the large files are written. */
  private static final String UNFINISHED = "unfinished";

  private static final Pattern MANIFEST_FORMAT =
      Pattern.compile("seed=(-?\\d{1,18}) file-bytes=([1-9]\\d{5,6}) files=(\\d{1,9})");

  /** Large files are too large for packs, and each is a small part of the cluster. */
  private static final int MIN_FILE_BYTES = 256 << 10;

  private static final int MAX_FILE_BYTES = 8 << 20;
  private static final int FILES_IN_FULL_CLUSTER = 400;

  private final AshlarFileSystem fs;
  private final SeededFiles files;
  private final ClusterWaits waits;
  private final int fileBytes;
  private int largeFiles;

  /** The step of {@link #prepare} that depends on how the cluster is run. */
  public interface DiskReplacement {
    /** Replaces one disk with an empty one, and returns once the masters know of it. */
    void run() throws IOException;
  }

  private UsedData(SeededFiles files, int fileBytes, int largeFiles) {
    this.files = files;
    this.fileBytes = fileBytes;
    this.largeFiles = largeFiles;
    fs = files.fs();
    waits = new ClusterWaits(fs, files.world());
  }

  /** Makes a cluster used: fills it halfway, replaces a disk, and fills it to {@link #PERCENT}. */
  public static UsedData prepare(
      AshlarFileSystem fs, World world, long seed, DiskReplacement replacement) throws IOException {
    UsedData data = create(fs, world, seed);
    data.add(missingBytes(fs.statfs(), PERCENT / 2));
    replacement.run();
    data.waits.awaitRedundancy();
    var _ = data.fillTo(PERCENT);
    return data;
  }

  /** Writes all but the large files. Fails with EXISTS if the cluster has {@link #ROOT}. */
  static UsedData create(AshlarFileSystem fs, World world, long seed) throws IOException {
    long capacity = new ClusterWaits(fs, world).currentSpace().usableBytes();
    int fileBytes =
        Math.clamp(
            Long.highestOneBit(capacity / FILES_IN_FULL_CLUSTER), MIN_FILE_BYTES, MAX_FILE_BYTES);
    UsedData data = new UsedData(new SeededFiles(fs, world, seed), fileBytes, 0);
    var _ = fs.mkdir(Attr.ROOT, NAME, 0755);
    data.storeManifest(UNFINISHED);
    new SmallFiles(data.files).create();
    data.objects().create();
    for (AgedVolume volume : data.volumes()) {
      volume.create();
    }
    data.storeManifest();
    return data;
  }

  /** Opens the content that an earlier process has written. */
  public static UsedData open(AshlarFileSystem fs, World world) throws AshlarException {
    Matcher manifest = MANIFEST_FORMAT.matcher(manifest(fs));
    if (!manifest.matches()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, ROOT + " does not hold the data of a completed 'ashlar fill'");
    }
    return new UsedData(
        new SeededFiles(fs, world, Long.parseLong(manifest.group(1))),
        Integer.parseInt(manifest.group(2)),
        Integer.parseInt(manifest.group(3)));
  }

  /** Whether the first fill was interrupted. Its content can only be removed. */
  static boolean isUnfinished(AshlarFileSystem fs) throws AshlarException {
    return manifest(fs).equals(UNFINISHED);
  }

  private static String manifest(AshlarFileSystem fs) throws AshlarException {
    byte[] stored =
        Calls.orElse(
            () -> fs.getxattr(fs.resolve(ROOT).attr().inode(), MANIFEST),
            new byte[0],
            ErrorCode.NOT_FOUND,
            ErrorCode.NO_ATTRIBUTE);
    return new String(stored, StandardCharsets.UTF_8);
  }

  /** Returns the first file below a directory that is not a part of this content. */
  static Optional<String> findOtherFile(AshlarFileSystem fs, String directory)
      throws AshlarException {
    Iterator<MasterReply.Entry> entries = fs.list(fs.resolve(directory).attr().inode());
    while (entries.hasNext()) {
      MasterReply.Entry entry = entries.next();
      String path = (directory.equals("/") ? "" : directory) + "/" + entry.name();
      boolean own =
          Set.of(LARGE, SmallFiles.DIRECTORY, VersionedObjects.PATH).contains(path)
              || (directory.equals(VolumeFiles.DIRECTORY)
                  && VOLUMES.stream().anyMatch(name -> VolumeFiles.belongsTo(entry.name(), name)));
      if (!own) {
        Optional<String> found =
            entry.attr().isDirectory() ? findOtherFile(fs, path) : Optional.of(path);
        if (found.isPresent()) {
          return found;
        }
      }
    }
    return Optional.empty();
  }

  private void storeManifest() throws AshlarException {
    storeManifest("seed=" + files.seed() + " file-bytes=" + fileBytes + " files=" + largeFiles);
  }

  private void storeManifest(String text) throws AshlarException {
    fs.setxattr(inode(ROOT), MANIFEST, text.getBytes(StandardCharsets.UTF_8), false, false);
  }

  /** Adds large files until {@code df} shows this level of fill, and returns its figures. */
  public MasterReply.Space fillTo(int percent) throws AshlarException {
    while (true) {
      MasterReply.Space space = waits.currentSpace();
      long missing = missingBytes(space, percent);
      if (missing < Math.max(fileBytes, space.usableBytes() / 250)) {
        return space;
      }
      // The capacity is an estimate that changes as the disks fill, so a long step stops short.
      add(missing > space.usableBytes() / 10 ? missing / 10 * 9 : missing);
    }
  }

  /** Deletes large files until the level of fill is at most this one. */
  public void shrinkTo(int percent) throws AshlarException {
    long surplus = Math.max(0, -missingBytes(waits.currentSpace(), percent));
    int end = largeFiles;
    largeFiles -= (int) Math.min(largeFiles, Math.ceilDiv(surplus, fileBytes));
    storeManifest();
    files.forEach(largeFiles, end, i -> fs.unlink(inode(directory(i)), String.valueOf(i)));
  }

  private static long missingBytes(MasterReply.Space space, int percent) {
    return space.usableFreeBytes() - space.usableBytes() / 100 * (100 - percent);
  }

  public static int percentFull(MasterReply.Space space) {
    long size = Math.max(1, space.usableBytes());
    return (int) Math.round(100.0 * (size - space.usableFreeBytes()) / size);
  }

  private void add(long bytes) throws AshlarException {
    int goal = largeFiles + Math.toIntExact(Math.max(0, bytes) / fileBytes);
    while (largeFiles < goal) {
      int end = Math.min(goal, (largeFiles / FILES_PER_DIRECTORY + 1) * FILES_PER_DIRECTORY);
      var _ = fs.mkdirs(directory(largeFiles), 0755);
      files.forEach(largeFiles, end, this::writeLargeFile);
      largeFiles = end;
      storeManifest();
    }
  }

  /** Writes a large file, or replaces it with the same content. */
  void writeLargeFile(int index) throws AshlarException {
    files.put(path(index), files.content(path(index), fileBytes));
  }

  /** Reads every file, version, volume and snapshot. Fails with CORRUPT at a wrong byte. */
  public void verify() throws AshlarException {
    new SmallFiles(files).verify();
    objects().verify();
    for (AgedVolume volume : volumes()) {
      volume.verify();
    }
    files.forEach(0, largeFiles, i -> files.verify(path(i), files.content(path(i), fileBytes)));
  }

  /** Removes the content of a completed or an interrupted fill. */
  static void remove(AshlarFileSystem fs, World world) throws AshlarException {
    // The names of the content do not depend on its seed or sizes.
    UsedData data =
        isUnfinished(fs)
            ? new UsedData(new SeededFiles(fs, world, 0), MIN_FILE_BYTES, 0)
            : open(fs, world);
    data.remove();
  }

  /** Removes the volumes, the bucket and {@link #ROOT}. It can be repeated if it is cut short. */
  public void remove() throws AshlarException {
    for (AgedVolume volume : volumes()) {
      var _ = Calls.attempt(volume::remove, ErrorCode.NOT_FOUND);
    }
    var _ = Calls.attempt(objects()::remove, ErrorCode.NOT_FOUND);
    removeTree(Attr.ROOT, NAME);
  }

  void removeTree(long parent, String name) throws AshlarException {
    long directory = fs.lookup(parent, name).inode();
    List<MasterReply.Entry> entries = fs.stream(directory).toList();
    for (MasterReply.Entry entry : entries) {
      if (entry.attr().isDirectory()) {
        removeTree(directory, entry.name());
      }
    }
    List<MasterReply.Entry> plain = entries.stream().filter(e -> !e.attr().isDirectory()).toList();
    files.forEach(0, plain.size(), i -> fs.unlink(directory, plain.get(i).name()));
    fs.rmdir(parent, name);
  }

  long inode(String path) throws AshlarException {
    return fs.resolve(path).attr().inode();
  }

  SeededFiles files() {
    return files;
  }

  int fileBytes() {
    return fileBytes;
  }

  int largeFiles() {
    return largeFiles;
  }

  private VersionedObjects objects() {
    return new VersionedObjects(files, fileBytes / 2);
  }

  private List<AgedVolume> volumes() {
    return List.of(
        new AgedVolume(files, VOLUMES.getFirst(), 4 * fileBytes),
        new AgedVolume(files, VOLUMES.getLast(), 2 * fileBytes));
  }

  private static String directory(int index) {
    return LARGE + "/" + index / FILES_PER_DIRECTORY;
  }

  private static String path(int index) {
    return directory(index) + "/" + index;
  }
}
