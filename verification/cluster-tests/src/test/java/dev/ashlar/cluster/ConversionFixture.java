package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Sizes;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.files.LogHead;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.IntBinaryOperator;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Converts the stored volumes of log format 1, with a job that is killed again and again.
 *
 * <p>{@code vm} has a writer, a clone, and the replicated {@code copy}. {@code large} has enough
 * data to make a second copy visible.
 */
abstract class ConversionFixture extends StoreFixture {
  private static final int BLOCKS = FixtureVolumes.BLOCKS;
  private static final int MAX_KILLS = 1_000;

  private final Random random = Seed.random();
  private final Map<String, int[]> states = new TreeMap<>();

  /** Guards the writer and the reference of its volume. */
  private final Object writing = new Object();

  private final Random writerRandom = new Random(random.nextLong());
  private AttachedVolume writer;
  private final BitSet everWritten = new BitSet();
  private int lastTag = 1 << 20;

  private DoomedClient doomed;
  private long peakBytes;

  @Override
  void configure() throws IOException {
    StoredCluster.unpack("level-6-volumes", cluster.empty().dir(), true);
    states.putAll(FixtureVolumes.family().states);
    states.putAll(FixtureVolumes.large().states);
    states.put("copy", states.get("vm").clone());
  }

  private String[] replication() {
    return new String[] {"replicate", "--volume=vm", "--as=copy", "--to=" + cluster.address()};
  }

  private String[] inCluster(String... arguments) {
    return Stream.concat(Stream.of(arguments), Stream.of("--cluster=" + cluster.address()))
        .toArray(String[]::new);
  }

  @Override
  AshlarFileSystem jobClient() {
    return doomed == null ? fs : doomed.fs;
  }

  /**
   * @param nextKill maps the number of the command at which the last job was killed, and the number
   *     of snapshots that it has converted, to that number for the next job
   */
  void convert(IntBinaryOperator nextKill) throws Exception {
    assertTrue(unconverted().containsAll(List.of("vm@s1", "clone@c1", "large@l1")));
    volumes.lock(name("vm@s2"), Duration.ofHours(1));
    long before = usedBytes();

    writer = own(volumes.attach(name("vm"), MEMORY));
    try (ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor()) {
      Future<?> writes = thread.scheduleWithFixedDelay(this::write, 0, 200, TimeUnit.MILLISECONDS);
      killUntilConverted(nextKill);
      if (!writes.cancel(false)) {
        writes.get();
      }
    }
    absorbAll();
    assertEquals(List.of(), unconverted());
    peakBytes = Math.max(peakBytes, usedBytes());
    assertTrue(peakBytes < 1.5 * before, "The space grew from " + before + " to " + peakBytes);

    replicate();
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      verifyRange(state.getKey(), 0, state.getValue().length);
    }
    assertThrows(AshlarException.class, () -> volumes.remove(name("vm@s2")));
  }

  private void killUntilConverted(IntBinaryOperator nextKill) throws Exception {
    int fatalCommand = 1;
    for (int kills = 0; !isConverted(); kills++) {
      List<String> waiting = unconverted();
      assertTrue(kills < MAX_KILLS, "The conversion is stuck at " + waiting);
      runJob(fatalCommand, kills % 4 != 0);
      List<String> left = unconverted();
      List<String> converted = waiting.stream().filter(each -> !left.contains(each)).toList();
      verifyAll();
      if (converted.stream().anyMatch(each -> each.startsWith("vm@s"))) {
        replicate();
      }
      fatalCommand = nextKill.applyAsInt(fatalCommand, converted.size());
    }
  }

  /** Runs a new job until it is killed, or has no more work. */
  private void runJob(int fatalCommand, boolean endsSession) throws IOException {
    try (DoomedClient client = new DoomedClient(cluster.address(), fatalCommand, endsSession)) {
      doomed = client;
      restartJob();
      roundsUntil(
          "the job to be killed",
          () -> {
            peakBytes = Math.max(peakBytes, usedBytes());
            return client.isDead() || isConverted();
          });
    } catch (AshlarException e) {
      if (!String.valueOf(e.getMessage()).contains("Killed")) {
        throw e;
      }
    } finally {
      doomed = null;
      restartJob();
    }
  }

  private List<String> unconverted() throws AshlarException {
    return entries().stream()
        .filter(entry -> entry.name().matches("[^@]*@[^.].*"))
        .filter(entry -> !LogHead.isStub(entry.attr().size()))
        .map(MasterReply.Entry::name)
        .toList();
  }

  /** Whether all volumes and their snapshots have their data in stores. */
  private boolean isConverted() throws AshlarException {
    if (!unconverted().isEmpty()) {
      return false;
    }
    for (String volume : List.of("vm", "clone", "copy", "large")) {
      if (!baseOf(volume).hasData()) {
        return false;
      }
    }
    return true;
  }

  private long usedBytes() throws AshlarException {
    return fs.admin().status().disks().stream().mapToLong(ClusterStatus.Disk::usedBytes).sum();
  }

  /** Changes only the first quarter, so that replicating all of the volume would stand out. */
  private void write() {
    synchronized (writing) {
      int[] tags = states.get("vm");
      int block = writerRandom.nextInt(BLOCKS / 4);
      try {
        if (writerRandom.nextInt(4) == 0) {
          writer.trim((long) block * BLOCK, 2L * BLOCK);
          Arrays.fill(tags, block, block + 2, 0);
        } else {
          write(writer, tags, block, 2, ++lastTag);
          everWritten.set(block, block + 2);
        }
        writer.flush();
      } catch (AshlarException e) {
        throw new AssertionError("The writer has failed", e);
      }
    }
  }

  /** Runs a round of replication. The writer pauses meanwhile, so that the changes are known. */
  private void replicate() {
    synchronized (writing) {
      write();
      int[] now = states.get("vm").clone();
      long changed =
          differences(states.put("copy", now), now).stream().filter(at -> now[at] != 0).count();
      String said = run(replication());
      // A comparison waits for the job to become exact, but this job runs only between the rounds.
      assertTrue(
          LongStream.rangeClosed(changed, everWritten.cardinality())
              .anyMatch(blocks -> said.contains("(" + Sizes.human(blocks * BLOCK) + " of data)")),
          changed + " blocks have changed: " + said);
    }
  }

  private String run(String... arguments) {
    return CommandRun.of(Map.of(), new byte[0], inCluster(arguments)).asText().mustSucceed().out();
  }

  /** Reads a sample of the large volume, and all of the others. */
  private void verifyAll() throws IOException {
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      int blocks = state.getValue().length;
      verifyRange(state.getKey(), random.nextInt(blocks - BLOCKS + 1), BLOCKS);
    }
  }

  private void verifyRange(String state, int first, int count) throws AshlarException {
    synchronized (state.equals("vm") ? writing : this) {
      try (AttachedVolume volume = volumes.attachReadOnly(name(state), MEMORY)) {
        for (int block = first; block < first + count; block += BLOCKS) {
          ByteBuffer data = ByteBuffer.allocate(BLOCKS * BLOCK);
          volume.read((long) block * BLOCK, data);
          verify(data, states.get(state), block, state);
        }
      }
    }
  }
}
