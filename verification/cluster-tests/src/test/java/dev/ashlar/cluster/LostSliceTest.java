package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Reads and checks of chunks that the masters know to be damaged beyond their policy. */
@Tag("extended")
class LostSliceTest extends VolumeClusterFixture {
  private static final int SLICE = BlockLayout.SLICE_BYTES;

  @Override
  void configure() {
    cluster.empty().layout(1, "mirror-2");
  }

  private Attr put(String name, String policy, int bytes) throws AshlarException {
    try (FileWriter writer = fs.stage(Attr.ROOT, name, StageOptions.DEFAULT.withPolicy(policy))) {
      writer.write(ByteBuffer.allocate(bytes));
      return writer.commit();
    }
  }

  private ChunkPlace place(Attr file) throws AshlarException {
    var request = new ExtentRequest.GetExtents(file.inode(), ExtentCommand.LATEST, 0, 1, 1, 0);
    return fs.internal().extents(request).chunks().getFirst().place();
  }

  /** Spoils one slice in some blocks, and waits until the masters know that. */
  private void spoil(Attr file, int slice, int... blocks) throws Exception {
    ChunkLoss loss = new ChunkLoss(cluster, fs);
    ChunkPlace chunk = place(file);
    for (int block : blocks) {
      loss.spoil(chunk, block, slice);
    }
    for (int block : blocks) {
      loss.report(chunk, block);
    }
    InProcessCluster.await("the masters to know", () -> place(file).lostBlocks() != 0);
  }

  private static void read(AshlarFileSystem client, Attr file, int slice) throws AshlarException {
    try (FileReader reader = client.reader(file.inode())) {
      reader.read(new long[] {(long) slice * SLICE}, new ByteBuffer[] {ByteBuffer.allocate(SLICE)});
    }
  }

  @Test
  void lostBytesAreAskedForOnlyOnce() throws Exception {
    Attr file = put("once", "mirror-2", 8 * SLICE);
    spoil(file, 3, 0, 1);
    long before = fs.stats().blockReads();
    assertEquals(
        ErrorCode.DATA_LOST, assertThrows(AshlarException.class, () -> read(fs, file, 3)).code());
    assertEquals(2, fs.stats().blockReads() - before);
    read(fs, file, 4);
    fs.unlink(Attr.ROOT, "once");
  }

  @Test
  void lossThatNoFileNeedsIsSaidToBeSo() throws Exception {
    Attr file = put("shortened", "mirror-2", 8 * SLICE);
    fs.truncate(file.inode(), 2 * SLICE);
    spoil(file, 5, 0, 1);
    Shell.Result fsck = cluster.run("fsck");
    assertTrue(fsck.err().contains("it has lost 16384 bytes, which no file needs"), fsck.err());
    assertFalse((fsck.out() + fsck.err()).contains("shortened"), fsck.toString());
    fs.unlink(Attr.ROOT, "shortened");
  }

  @Test
  void liveFileIsListedIfOnlyVerifyingFindsItsLoss() throws Exception {
    long directory = fs.mkdirs("/twice", 0755).inode();
    Attr file = put("both", "mirror-2", 2 * SLICE);
    fs.rename(Attr.ROOT, "both", directory, "both", true, false);
    fs.snapshots().create(directory, "s");
    FileHandle handle = fs.open(file.inode(), OpenMode.WRITE);
    fs.write(handle, 0, ByteBuffer.allocate(2 * SLICE));
    fs.release(handle);
    spoil(fs.resolve("/twice/.snapshots/s/both").attr(), 0, 0, 1);
    for (int block : new int[] {0, 1}) {
      new ChunkLoss(cluster, fs).spoil(place(file), block, 1);
    }
    String fsck = cluster.run("fsck", "--verify").out();
    cluster.run("snapshot", "rm", "/twice@s").mustSucceed();
    fs.unlink(directory, "both");
    assertEquals(
        List.of(
            "lost: /twice/both: 16384 of 32768 bytes",
            "  bytes 16384 to 32768",
            "lost: /twice/.snapshots/s/both: 16384 of 32768 bytes",
            "  bytes 0 to 16384"),
        fsck.lines().limit(4).toList());
  }

  @Test
  void deletedFileIsListedInTheSnapshotOfItsSecondLink() throws Exception {
    long directory = fs.mkdirs("/linked", 0755).inode();
    Attr file = put("first", "mirror-2", SLICE);
    fs.link(file.inode(), directory, "second");
    fs.snapshots().create(directory, "s");
    spoil(file, 0, 0, 1);
    fs.unlink(Attr.ROOT, "first");
    fs.unlink(directory, "second");
    String fsck = cluster.run("fsck").out();
    cluster.run("snapshot", "rm", "/linked@s").mustSucceed();
    assertTrue(fsck.startsWith("lost: /linked/.snapshots/s/second: 16384 of 16384 bytes"), fsck);
  }

  @Test
  void intactBlockOfALostChunkIsAwayWhileItsServerIsDown() throws Exception {
    Attr file = put("away", "rs-2-1-16k", 2 * SLICE);
    spoil(file, 0, 1, 2);
    String address = place(file).blocks().getFirst().server();
    int server =
        IntStream.rangeClosed(1, 3)
            .filter(i -> cluster.serverAddress(i).equals(address))
            .findFirst()
            .orElseThrow();
    cluster.stopServer(server);
    try (AshlarFileSystem hasty =
        AshlarFileSystem.connect(
            ClientConfig.of(cluster.address()).withBlockTimeout(Duration.ofMillis(300)))) {
      // On a busy machine, the short timeout can also make a running server count as silent.
      InProcessCluster.await(
          "the second slice to be lost",
          () ->
              assertThrows(AshlarException.class, () -> read(hasty, file, 1)).code()
                  == ErrorCode.DATA_LOST);
      assertEquals(
          ErrorCode.DATA_AWAY,
          assertThrows(AshlarException.class, () -> read(hasty, file, 0)).code());
      String fsck = cluster.run("fsck").out();
      assertTrue(
          fsck.contains("lost: /away: 16384 of 32768 bytes\n  bytes 16384 to 32768\n"), fsck);
    } finally {
      cluster.start();
    }
    InProcessCluster.await(
        "the block to return", () -> Calls.attempt(() -> read(fs, file, 0), ErrorCode.DATA_AWAY));
    fs.unlink(Attr.ROOT, "away");
  }
}
