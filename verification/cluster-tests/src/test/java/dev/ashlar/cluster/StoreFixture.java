package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.RowLeases;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;

/** A cluster whose tests run the job of the stores themselves, with a clock that they advance. */
abstract class StoreFixture extends VolumeClusterFixture {
  static final int BLOCK = 4096;
  static final LongSupplier MEMORY = () -> 16 << 20;

  private static final int MAX_ROUNDS = 400;

  private final AtomicLong skippedNs = new AtomicLong();
  private VolumeReclaimer job;

  private final World world = ShiftedWorld.of(() -> System.nanoTime() + skippedNs.get());

  static VolumeRef name(String text) throws AshlarException {
    return VolumeRef.parse(text);
  }

  /** Runs one round, as if some seconds had passed since the last. */
  void round() throws IOException {
    job = job == null ? new VolumeReclaimer(jobClient(), world) : job;
    skip(Duration.ofSeconds(4));
    var _ = job.round();
  }

  /** Advances the job's clock. */
  void skip(Duration time) {
    skippedNs.addAndGet(time.toNanos());
  }

  AshlarFileSystem jobClient() throws IOException {
    return fs;
  }

  Map<String, Exception> jobFailures() {
    return job.failures();
  }

  /** Replaces the job by one that knows nothing, as after a failover. */
  @BeforeEach
  void restartJob() {
    job = null;
  }

  void roundsUntil(String what, Calls.Call<Boolean, IOException> condition) throws IOException {
    for (int rounds = 0; rounds < MAX_ROUNDS; rounds++) {
      round();
      if (condition.run()) {
        return;
      }
      LockSupport.parkNanos(rounds < 10 ? 0 : 50_000_000); // writers and masters take real time
    }
    throw new AssertionError(
        "Waited in vain for %s; the files are %s, and the failures %s"
            .formatted(
                what,
                entries().stream().map(each -> each.name() + " " + each.attr().size()).toList(),
                job.failures()));
  }

  /** Runs the job until it has absorbed everything, and removed its own copies of the logs. */
  void absorbAll() throws IOException {
    roundsUntil(
        "all logs to be absorbed",
        () -> {
          assertEquals(Map.of(), job.failures());
          return isAbsorbed(catalog());
        });
  }

  /** A removed volume keeps the copy that it will be compared with if it is brought back. */
  static boolean isAbsorbed(Catalog catalog) throws AshlarException {
    List<VolumeReply.Volume> live =
        catalog.rows().volumes().stream()
            .filter(volume -> volume.row().state() == VolumeRow.State.LIVE)
            .toList();
    Set<Long> removed =
        catalog.rows().volumes().stream()
            .filter(volume -> volume.row().state() == VolumeRow.State.REMOVED)
            .map(volume -> volume.row().id())
            .collect(Collectors.toSet());
    return live.stream()
            .flatMap(volume -> volume.snapshots().stream())
            .allMatch(snapshot -> snapshot.file().size() == 0)
        && catalog.stores().stream()
            .flatMap(store -> store.files().stream())
            .map(VolumeReply.StoreFile::row)
            .noneMatch(
                file -> file.kind() == StoreFileRow.Kind.LOG && !removed.contains(file.volume()));
  }

  Catalog catalog() {
    return volumes.attacher().catalog();
  }

  /** The row of a volume, or of the volume of a snapshot. */
  VolumeReply.Volume row(String volume) throws AshlarException {
    return catalog().row(volumes.identity(name(volume))).orElseThrow();
  }

  /** The files of a kind in the store of a volume. */
  List<VolumeReply.StoreFile> storeFiles(String volume, StoreFileRow.Kind kind)
      throws AshlarException {
    return catalog().store(row(volume).row().content().newest().store()).files().stream()
        .filter(file -> file.row().kind() == kind)
        .toList();
  }

  /** The data in the lanes of the store of a volume. */
  long laneBytes(String volume) throws AshlarException {
    return allocatedBytes(
        ".store-%x-lane-".formatted(row(volume).row().content().newest().store()));
  }

  static String pathOf(VolumeReply.StoreFile file) {
    return "/.volumes/"
        + VolumeFiles.nameOf(file.row().store(), file.row().kind(), file.row().number());
  }

  /** The base that the last footer of a log names. */
  LogBase baseOf(String log) throws AshlarException {
    return LogHead.read(catalog().access(name(log), volumes.identity(name(log)))).base();
  }

  /** Opens the log of a volume as its writer, which can put any bytes into it. */
  static FileHandle leaseLog(AshlarFileSystem writer, VolumeRef volume) throws AshlarException {
    Catalog catalog = new Catalog(writer, RealWorld.INSTANCE);
    VolumeRow row = catalog.requireRow(volume, catalog.get(volume).inode()).row();
    return new RowLeases(new Holder(catalog, "test"), row.id(), row.log(), 0)
        .acquire(AttachmentCommand.Purpose.WRITE)
        .handle();
  }

  boolean isStub(String snapshot) throws AshlarException {
    return LogHead.isStub(fs.getattr(volumes.identity(name(snapshot))).size());
  }

  List<MasterReply.Entry> entries() throws AshlarException {
    return new VolumeDirectory(fs, RealWorld.INSTANCE, fs.resolve("/.volumes").attr().inode())
        .entries("");
  }

  /** The data of the files whose names begin with a prefix. Hard links count once. */
  long allocatedBytes(String prefix) throws AshlarException {
    Set<Long> seen = new HashSet<>();
    long bytes = 0;
    for (MasterReply.Entry entry : entries()) {
      if (entry.name().startsWith(prefix) && seen.add(entry.attr().inode())) {
        try (FileReader file = fs.reader(entry.attr().inode())) {
          bytes +=
              file.dataRanges(0, file.size(), 100_000).stream().mapToLong(DataRange::length).sum();
        }
      }
    }
    return bytes;
  }

  /** Gives blocks a number, in the volume and in its reference. */
  static void write(BlockDevice volume, int[] tags, int block, int count, int tag)
      throws AshlarException {
    volume.write((long) block * BLOCK, VolumeScript.blocks(block, count, tag));
    Arrays.fill(tags, block, block + count, tag);
  }

  /** Creates a volume in which every block has the number 1. */
  int[] createFilled(String volume, int blocks) throws IOException {
    int[] tags = new int[blocks];
    volumes.create(
        name(volume),
        "",
        device -> {
          write(device, tags, 0, blocks, 1);
          return (long) blocks * BLOCK;
        });
    return tags;
  }

  void overwrite(String volume, int[] tags, int block, int count, int tag) throws AshlarException {
    try (AttachedVolume attached = volumes.attach(name(volume), MEMORY)) {
      write(attached, tags, block, count, tag);
    }
  }

  void verify(String volume, int[] tags) throws AshlarException {
    try (AttachedVolume attached = volumes.attachReadOnly(name(volume), MEMORY)) {
      verify(attached, tags, volume);
    }
  }

  static void verify(BlockDevice volume, int[] tags, String what) throws AshlarException {
    ByteBuffer data = ByteBuffer.allocate(tags.length * BLOCK);
    volume.read(0, data);
    verify(data, tags, 0, what);
  }

  /** Checks the data that was read from a block on. */
  static void verify(ByteBuffer data, int[] tags, int first, String what) {
    for (int at = 0; at < data.capacity(); at += BLOCK) {
      int block = first + at / BLOCK;
      assertEquals(tags[block], data.getInt(at), () -> what + ", block " + block);
      assertEquals(tags[block] == 0 ? 0 : block, data.getInt(at + 4));
    }
  }

  /** The blocks that a comparison lists as changed. */
  BitSet changes(String before, String after) throws AshlarException {
    return changes(volumes, before, after);
  }

  static BitSet changes(VolumeService volumes, String before, String after) throws AshlarException {
    BitSet blocks = new BitSet();
    try (VolumeDiff diff = volumes.diff(name(before), name(after))) {
      for (long at = 0; at < diff.size(); ) {
        MapComparison.Run run = diff.run(at, diff.size() - at);
        blocks.set((int) (at / BLOCK), (int) ((at + run.length()) / BLOCK), run.changed());
        at += run.length();
      }
    }
    return blocks;
  }

  static BitSet differences(int[] before, int[] after) {
    BitSet blocks = new BitSet();
    IntStream.range(0, after.length).filter(i -> before[i] != after[i]).forEach(blocks::set);
    return blocks;
  }
}
