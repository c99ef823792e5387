package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.conversion.Conversion;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A cluster in this JVM whose job for the volumes runs only when a test asks for it. */
final class VolumeSite implements AutoCloseable {
  final InProcessCluster cluster;
  final AshlarFileSystem fs;
  final VolumeService volumes;
  final Catalog catalog;

  /** Starts the cluster, and takes it over. */
  VolumeSite(InProcessCluster cluster) throws IOException {
    this.cluster = cluster;
    cluster.empty().start();
    fs = cluster.connect();
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
    catalog = volumes.attacher().catalog();
  }

  /** A new cluster with one disk. */
  static VolumeSite create(Path dir) throws IOException {
    InProcessCluster cluster = new InProcessCluster(Files.createDirectories(dir), 1, 1);
    cluster.layout(1, "mirror-1");
    return new VolumeSite(cluster);
  }

  /** The cluster that 0.7.0 has stored, which has the {@link #storedStates}. */
  static VolumeSite atLevel7(Path dir, boolean secure) throws IOException {
    StoredCluster.unpack("level-7", Files.createDirectories(dir), false);
    InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
    if (secure) {
      cluster.secure();
    }
    return new VolumeSite(cluster);
  }

  static Map<String, int[]> storedStates() {
    Map<String, int[]> states = FixtureVolumes.family().states;
    states.put("copy", states.get("vm").clone());
    return states;
  }

  CommandRun attempt(String line, byte... input) throws IOException {
    Map<String, String> environment = new HashMap<>(Map.of("ASHLAR_CLUSTER", cluster.address()));
    if (fs.credentials() != null) {
      environment.put(
          "ASHLAR_CREDENTIALS",
          cluster.issueDirectory(PeerIdentity.of("operator", IdentityRole.ADMIN)).toString());
    }
    return CommandRun.of(environment, input, line.split(" ", -1));
  }

  /** Runs a command line whose words are separated by single spaces. */
  String run(String line, byte... input) throws IOException {
    return attempt(line, input).asText().mustSucceed().out();
  }

  String refused(String line, byte... input) throws IOException {
    CommandRun result = attempt(line, input);
    assertNotEquals(0, result.exit(), line);
    return result.err();
  }

  /** Raises the feature level. The job has yet to convert the volumes. */
  void upgrade() throws IOException {
    run("upgrade");
    InProcessCluster.await("the new level", catalog::hasRows);
  }

  /** Runs the job until all volumes have rows, and all snapshots are absorbed. */
  static void settle(InProcessCluster cluster) throws IOException {
    AtomicLong skippedNs = new AtomicLong();
    try (AshlarFileSystem master =
        cluster.connect(cluster.credentials("job", IdentityRole.MASTER))) {
      VolumeReclaimer job =
          new VolumeReclaimer(master, ShiftedWorld.of(() -> System.nanoTime() + skippedNs.get()));
      Catalog catalog = new Catalog(master, RealWorld.INSTANCE);
      Await.until(
          "the job to end",
          VolumeRig.LIMIT,
          () -> {
            skippedNs.addAndGet(Duration.ofSeconds(4).toNanos());
            boolean converts = job.round().isZero();
            assertEquals(Map.of(), job.failures());
            return !converts && StoreFixture.isAbsorbed(catalog);
          });
    }
  }

  void settle() throws IOException {
    settle(cluster);
  }

  /**
   * Makes the rows and nothing else, with jobs that each die after some commands.
   *
   * @param between runs after each of these jobs
   * @return the number of jobs that had work
   */
  int convert(int commandsOfAJob, Calls.Action<IOException> between) throws IOException {
    try (InterceptedClient client =
        new InterceptedClient(
            ClientConfig.of(cluster.address()), cluster.credentials("job", IdentityRole.MASTER))) {
      for (int jobs = 0; jobs < 100; jobs++) {
        AtomicInteger commands = new AtomicInteger();
        client.intercept((request, forward) -> {
          assertFalse(request instanceof CommitFiles, "The conversion writes data");
          return isChange(request) && commands.incrementAndGet() > commandsOfAJob
              ? InterceptedClient.failure(ErrorCode.PERMISSION, "Killed")
              : forward.get();
        });
        Catalog own = new Catalog(client.files(), RealWorld.INSTANCE);
        Conversion job = new Conversion(own);
        boolean more = true;
        while (more && commands.get() <= commandsOfAJob) {
          more =
              Calls.orElse(
                  () -> job.round(own.rows().directory(), own.stores()),
                  false,
                  ErrorCode.PERMISSION);
        }
        if (commands.get() <= commandsOfAJob) {
          assertEquals(Map.of(), job.failures());
        }
        if (commands.get() == 0) {

          return jobs;
        }
        between.run();
      }
    }
    throw new AssertionError("The conversion does not end: " + rows());
  }

  private static boolean isChange(Object request) {
    return request instanceof StoreCommand
        || request instanceof Command.Unlink
        || request instanceof Command.SetXattr
        || request instanceof Command.RemoveXattr;
  }

  /** All rows, with names in place of the ids and inodes that a cluster chooses. */
  List<String> rows() throws AshlarException {
    VolumeReply.Page page = catalog.rows();
    Map<Long, String> names = new HashMap<>(Map.of(0L, "nobody"));
    page.volumes()
        .forEach(volume ->
            names.put(volume.row().id(), volume.row().state() + " " + volume.row().name()));
    List<String> lines = new ArrayList<>(List.of("strays " + page.directory().strays()));
    for (VolumeReply.Volume volume : page.volumes()) {
      VolumeRow row = volume.row();
      String name = names.get(row.id());
      VolumeRow.Origin origin = row.origin();
      lines.add(
          String.join(" ", name, describe(row.content(), volume.log()), row.settings().toString()));
      if (origin != null) {
        lines.add(name + " comes from " + names.get(origin.volume()) + "@" + origin.snapshot());
      }
      for (VolumeReply.Snapshot snapshot : catalog.snapshotsOf(row.id())) {
        lines.add(
            "%s@%s %s %s %s"
                .formatted(
                    name,
                    snapshot.row().name(),
                    describe(snapshot.row().content(), snapshot.file()),
                    snapshot.row().safety(),
                    snapshot.row().receipt()));
      }
    }
    for (VolumeReply.Store store : catalog.stores()) {
      lines.add(store.row() + " " + Arrays.toString(store.epochs()) + " " + store.hasUnknownBase());
      for (VolumeReply.StoreFile file : store.files()) {
        lines.add(
            StoreFixture.pathOf(file)
                + " of "
                + names.getOrDefault(file.row().volume(), "nobody")
                + " "
                + file.row().volumeName());
      }
    }
    return lines.stream().sorted().toList();
  }

  private static String describe(LogState content, Attr file) {
    return Stream.of(
            content.base(),
            content.announced(),
            content.baseUnknown(),
            content.volumeBytes(),
            content.absorbedBytes(),
            Arrays.toString(content.lanes()),
            file.size())
        .map(String::valueOf)
        .collect(Collectors.joining(" "));
  }

  void overwrite(String volume, int[] tags, int block, int count, int tag) throws AshlarException {
    try (AttachedVolume attached = volumes.attach(VolumeRef.parse(volume), StoreFixture.MEMORY)) {
      StoreFixture.write(attached, tags, block, count, tag);
    }
  }

  /** Checks the number of each block, by volume and snapshot. */
  void verify(Map<String, int[]> states) throws AshlarException {
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      try (AttachedVolume volume =
          volumes.attachReadOnly(VolumeRef.parse(state.getKey()), StoreFixture.MEMORY)) {
        StoreFixture.verify(volume, state.getValue(), state.getKey());
      }
    }
  }

  @Override
  public void close() {
    fs.close();
    cluster.close();
  }
}
