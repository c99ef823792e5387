package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test a small cluster, and ways to damage it and to see what the owner sees. */
abstract class DamageFixture {
  static final int SLICE = BlockLayout.SLICE_BYTES;

  final Random random = Seed.random();
  @TempDir Path home;
  InProcessCluster cluster;
  AshlarFileSystem fs;
  ChunkLoss loss;

  void start(int disksPerServer, String policy) throws IOException {
    cluster = new InProcessCluster(home.resolve("cluster"), 1, 3).empty();
    cluster.layout(disksPerServer, policy);
    cluster.start();
    fs = cluster.connect();
    loss = new ChunkLoss(cluster, fs);
  }

  @AfterEach
  void stop() {
    try (var _ = cluster) {
      fs.close();
    }
  }

  byte[] bytes(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }

  /** Writes a local file, and returns its path. */
  String local(String name, byte[] content) throws IOException {
    Path file = home.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.write(file, content).toString();
  }

  static void put(AshlarFileSystem to, String path, String policy, byte[] content)
      throws IOException {
    try (FileWriter writer =
        to.stageBelow(Attr.ROOT, path.substring(1), StageOptions.DEFAULT.withPolicy(policy))) {
      writer.write(ByteBuffer.wrap(content));
      writer.commit();
    }
  }

  /** Returns null if the file has lost bytes. */
  byte[] read(String path) throws AshlarException {
    try (FileReader reader = fs.reader(path)) {
      ByteBuffer content = ByteBuffer.allocate((int) reader.size());
      return Calls.attempt(() -> reader.read(0, content), ErrorCode.DATA_LOST)
          ? content.array()
          : null;
    }
  }

  ExtentReply.Extents extentAt(String path, long offset) throws AshlarException {
    long inode = fs.resolve(path).attr().inode();
    return fs.internal()
        .extents(new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, offset, 1, 1, 0));
  }

  ChunkPlace chunkOf(String path) throws AshlarException {
    return chunkAt(path, 0);
  }

  ChunkPlace chunkAt(String path, long offset) throws AshlarException {
    return extentAt(path, offset).chunks().getFirst().place();
  }

  static String disk(ChunkPlace chunk, int index) {
    return DiskName.id(chunk.blocks().get(index).disk());
  }

  /** Spoils the same slices in some blocks, and waits until the masters count the chunk as lost. */
  void spoil(ChunkPlace chunk, List<Integer> blocks, int... slices) throws Exception {
    long before = loss.lostChunks();
    for (int block : blocks) {
      for (int slice : slices) {
        loss.spoil(chunk, block, slice);
      }
    }
    loss.reportUntil(
        chunk, blocks, "the masters to notice the loss", () -> loss.lostChunks() > before);
  }

  /** Waits until no block is being rebuilt or moved, so that the places of chunks stay valid. */
  void awaitRest() {
    InProcessCluster.await(
        "rebuilds and moves to end",
        () -> {
          ClusterStatus status = fs.admin().status();
          return !status.rebuild().active()
              && status.redundancy().missingBlocks() == 0
              && status.groups().stream()
                  .flatMapToLong(group -> Arrays.stream(group.replacements()))
                  .allMatch(disk -> disk == 0);
        });
  }

  /** The codes of the problems with data and disks. */
  Set<String> problems() throws AshlarException {
    return fs.admin().health().reasons().stream()
        .map(HealthReason::code)
        .filter(code -> code.matches("(DATA|DISK|REBUILD|SCRUB|DRAIN|JOB)_.*"))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  void awaitProblems(String... codes) {
    try {
      InProcessCluster.await(
          "health to show " + List.of(codes), () -> problems().equals(Set.of(codes)));
    } catch (AssertionError e) {
      throw new AssertionError(cluster.run("health").out(), e);
    }
  }

  /** Ends when no placement group names the disk any more. */
  void drain(String disk) {
    cluster.run("disk", "drain", disk, "--timeout", "60s").mustSucceed();
  }
}
