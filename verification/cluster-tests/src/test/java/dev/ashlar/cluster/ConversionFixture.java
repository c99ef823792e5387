package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Sizes;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.AttachedVolume;
import dev.ashlar.volume.internal.files.LogHead;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.IntBinaryOperator;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;

/**
 * Converts volumes that release 0.6.0 has written, with a job that is killed again and again.
 *
 * <p>{@code vm} has a writer of this release, a clone, and the replicated {@code copy}. A gateway
 * of 0.6.0 writes {@code held}. {@code large} has enough data to make a second copy visible.
 */
abstract class ConversionFixture extends StoreFixture {
  private static final String RELEASE = "0.6.0";
  private static final int BLOCKS = 1_024;
  private static final int SAMPLE_BLOCKS = 64;
  private static final int MAX_KILLS = 1_000;
  private static final String REFUSAL = "use a newer Ashlar";

  @TempDir static Path dir;

  private final Random random = Seed.random();
  private final VolumeScript script = new VolumeScript(random);
  private final Map<String, int[]> states = script.states;

  /** Guards the writer and the reference of its volume. */
  private final Object writing = new Object();

  private final Random writerRandom = new Random(random.nextLong());
  private AttachedVolume writer;
  private final BitSet everWritten = new BitSet();
  private int lastTag = 1 << 20;

  private DoomedClient doomed;
  private long peakBytes;

  /** The size of the volume {@code large}. */
  abstract int largeMib();

  @Override
  void configure() throws IOException {
    String classPath = Releases.withTestClasses(RELEASE);
    cluster.empty();
    Process master = Releases.start(RELEASE, dir.resolve("master.log"), cluster.masterArguments());
    try (AshlarFileSystem old = cluster.connect()) {
      for (int server = 1; server <= 3; server++) {
        cluster.startServer(server);
      }
      Path file = writeHistory().save(dir.resolve("script"));
      InProcessCluster.await("the old master", () -> !old.admin().status().groups().isEmpty());
      Releases.java(classPath, VolumeScript.class.getName(), cluster.address(), file.toString())
          .mustSucceed();
      released(replication()).mustSucceed();
      states.put("copy", states.get("vm").clone());
    } finally {
      master.descendants().forEach(ProcessHandle::destroyForcibly);
      master.destroyForcibly().onExit().join();
    }
  }

  private VolumeScript writeHistory() {
    script.createFilled("vm", BLOCKS);
    churnAndSnapshot("vm@s1", "vm@s2", "vm@s3");
    script.lock("vm@s2");
    script.cloneSnapshot("vm@s3", "clone");
    churnAndSnapshot("clone@c1", "clone@c2");
    script.rollback("vm@s2");
    churnAndSnapshot("vm@s4");
    script.createFilled("held", BLOCKS);
    churnAndSnapshot("held@h1");
    script.createFilled("large", largeMib() << 8);
    for (String snapshot : List.of("large@l1", "large@l2")) {
      script.churn("large", largeMib(), SAMPLE_BLOCKS);
      script.snapshot(snapshot);
    }
    List.of("vm", "clone", "held", "large").forEach(volume -> script.churn(volume, 20, 8));
    return script;
  }

  private void churnAndSnapshot(String... snapshots) {
    for (String snapshot : snapshots) {
      script.churn(VolumeScript.volumeOf(snapshot), 40, 8);
      script.snapshot(snapshot);
    }
  }

  private String[] replication() {
    return new String[] {"replicate", "--volume=vm", "--as=copy", "--to=" + cluster.address()};
  }

  private String[] inCluster(String... arguments) {
    return Stream.concat(Stream.of(arguments), Stream.of("--cluster=" + cluster.address()))
        .toArray(String[]::new);
  }

  private Shell.Result released(String... arguments) {
    return Releases.java(Releases.jars(RELEASE), Releases.MAIN, inCluster(arguments));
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
    ReleasedGateway gateway = own(new ReleasedGateway(RELEASE, cluster.address(), dir));
    assertEquals(6, fs.featureLevel());
    ReleasedGateway.Connection oldWriter = own(gateway.open("held"));
    ReleasedGateway.Connection oldReader = own(gateway.open("vm@s1"));
    writeHeld(oldWriter);
    long before = usedBytes();
    var _ = run("upgrade");

    writer = own(volumes.attach(name("vm"), MEMORY));
    try (ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor()) {
      Future<?> writes = thread.scheduleWithFixedDelay(this::write, 0, 200, TimeUnit.MILLISECONDS);
      killUntilConverted(nextKill, gateway, oldWriter);
      if (!writes.cancel(false)) {
        writes.get();
      }
    }
    assertEquals(List.of("held@h1"), unconverted());
    writeHeld(oldWriter);
    var _ = tryReading(oldReader, "vm@s1");
    oldWriter.close();
    absorbAll();
    assertEquals(List.of(), unconverted());
    peakBytes = Math.max(peakBytes, usedBytes());
    assertTrue(peakBytes < 1.5 * before, "The space grew from " + before + " to " + peakBytes);

    replicate();
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      verifyRange(state.getKey(), 0, state.getValue().length);
    }
    assertThrows(AshlarException.class, () -> volumes.remove(name("vm@s2")));
    assertRefusals(gateway);
  }

  private void killUntilConverted(
      IntBinaryOperator nextKill, ReleasedGateway gateway, ReleasedGateway.Connection oldWriter)
      throws Exception {
    int fatalCommand = 1;
    for (int kills = 0; !isConverted(); kills++) {
      List<String> waiting = unconverted();
      assertTrue(kills < MAX_KILLS, "The conversion is stuck at " + waiting);
      runJob(fatalCommand, kills % 4 != 0);
      List<String> left = unconverted();
      List<String> converted = waiting.stream().filter(each -> !left.contains(each)).toList();
      verifyAll(gateway);
      writeHeld(oldWriter);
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

  /** Whether all volumes but {@code held} and their snapshots have their data in stores. */
  private boolean isConverted() throws AshlarException {
    if (!unconverted().stream().allMatch(snapshot -> snapshot.startsWith("held@"))) {
      return false;
    }
    for (String volume : List.of("vm", "clone", "copy", "large")) {
      if (!LogHead.read(fs, RealWorld.INSTANCE, volumes.identity(name(volume))).base().hasData()) {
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

  private void writeHeld(ReleasedGateway.Connection oldWriter) throws IOException {
    int block = random.nextInt(BLOCKS);
    int tag = ++states.get("held")[block];
    oldWriter.client().write((long) block * BLOCK, VolumeScript.blocks(block, 1, tag));
    assertTrue(tryReading(oldWriter, "held"), "The old gateway cannot read its volume");
  }

  /** Reads a sample of the large volume, all of the others, and one snapshot as 0.6.0 does. */
  private void verifyAll(ReleasedGateway gateway) throws IOException {
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      int blocks = state.getValue().length;
      verifyRange(state.getKey(), random.nextInt(blocks - BLOCKS + 1), BLOCKS);
    }
    String snapshot = "vm@s" + (2 + random.nextInt(3));
    try (ReleasedGateway.Connection connection = gateway.open(snapshot)) {
      var _ = tryReading(connection, snapshot);
    } catch (IOException e) {
      assertRefusal(String.valueOf(e.getMessage()));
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

  /** Returns whether the gateway has answered. Wrong data fails the test. */
  private boolean tryReading(ReleasedGateway.Connection connection, String state) {
    ByteBuffer data = ByteBuffer.allocate(BLOCKS * BLOCK);
    try {
      connection.client().read(0, data);
    } catch (IOException _) {
      return false;
    }
    verify(data, states.get(state), 0, state + " through the old gateway");
    return true;
  }

  private void assertRefusals(ReleasedGateway gateway) {
    for (String state : List.of("held", "clone", "clone@c1", "copy")) {
      assertRefusal(
          assertThrows(IOException.class, () -> gateway.open(state).close()).getMessage());
    }
    for (String state : List.of("vm", "vm@s2")) {
      Path image = dir.resolve(state + ".raw");
      Shell.Result export = released("volume", "export", state, image.toString());
      assertEquals(1, export.exit(), export.toString());
      assertRefusal(export.err());
      assertFalse(Files.exists(image));
    }
  }

  private static void assertRefusal(String message) {
    assertTrue(message.contains(REFUSAL), message);
  }
}
