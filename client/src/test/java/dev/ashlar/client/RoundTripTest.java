package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.testing.Seed;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.LinkedHashSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Puts and reads back files with sizes around the slice, cell, stripe and chunk boundaries. */
class RoundTripTest {
  private static final int SLICE = 16 << 10;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "rs-6-3-16k",
        "rs-6-3",
        "xor-2-1-16k",
        "mirror-3-16k",
        "rs-3-2-48k",
        "rs-1-1",
        "rs-2-0-16k"
      })
  @Tag("extended")
  void putFilesAreReadBack(String text) throws Exception {
    Policy policy = Policy.parse(text);
    long seed = Seed.value();
    System.out.println("seed " + seed + " policy " + text);
    Random random = new Random(seed);
    Set<Integer> sizes = new LinkedHashSet<>();
    for (int around :
        new int[] {
          0,
          SLICE,
          policy.cellBytes(),
          policy.stripeBytes(),
          2 * policy.stripeBytes(),
          512 << 10,
          3 << 20
        }) {
      for (int d = -1; d <= 1; d++) {
        sizes.add(Math.max(0, around + d));
      }
    }
    for (int i = 0; i < 3; i++) {
      sizes.add(random.nextInt(4 << 20));
    }
    try (FakeCluster cluster = new FakeCluster(policy.width() + 1, policy);
        AshlarFileSystem fs = cluster.connect()) {
      for (int size : sizes) {
        byte[] content = FakeCluster.bytes(seed + size, size);
        Attr attr = FakeCluster.put(fs, "f" + size, content);
        assertEquals(size, attr.size());
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()), "size " + size);
        for (int i = 0; i < 5 && size > 0; i++) {
          int from = random.nextInt(size);
          int length = random.nextInt(size - from) + 1;
          byte[] expected = java.util.Arrays.copyOfRange(content, from, from + length);
          assertArrayEquals(
              expected,
              FakeCluster.get(fs, attr.inode(), from, length),
              "size " + size + " from " + from + " length " + length);
        }
        assertEquals(0, FakeCluster.heldBytes(fs), "memory after size " + size);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"mirror-2-16k", "xor-2-1", "rs-3-2-48k"})
  @Tag("extended")
  void filesOfSeveralChunks(String text) throws Exception {
    Policy policy = Policy.parse(text);
    long seed = Seed.value();
    System.out.println("seed " + seed + " policy " + text);
    try (FakeCluster cluster = new FakeCluster(policy.width() + 2, policy);
        AshlarFileSystem fs = cluster.connect()) {
      for (long size :
          new long[] {
            policy.chunkBytes() - 1,
            policy.chunkBytes(),
            policy.chunkBytes() + 1,
            3 * policy.chunkBytes() + 12345
          }) {
        byte[] content = FakeCluster.bytes(seed, (int) size);
        Attr attr = FakeCluster.put(fs, "f", content);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()), "size " + size);
        assertEquals(0, FakeCluster.heldBytes(fs));
      }
    }
  }

  /**
   * Reproducible builds give files the time 0, which the masters would take to mean the current
   * time.
   */
  @ParameterizedTest
  @ValueSource(ints = {0, 1000, 200_000})
  void fileModifiedAtTheEpochKeepsItsDate(int size) throws Exception {
    try (FakeCluster cluster = new FakeCluster(3, Policy.parse("xor-2-1-16k"));
        AshlarFileSystem fs = cluster.connect()) {
      StageOptions options = StageOptions.DEFAULT.withModified(0);
      Attr attr = FakeCluster.put(fs, "f", new byte[size], options);
      assertEquals(0, attr.modifiedNs() / 1_000_000);
    }
  }

  /**
   * Masters refuse a commit of too many chunks, which would fail the put after its whole upload.
   */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 20})
  void aPutOfManyChunksCommitsThemInGroups(int sources) throws Exception {
    Policy policy = Policy.parse("mirror-1-16k-16k");
    byte[] content = FakeCluster.bytes(1, 600 * (int) policy.chunkBytes());
    try (FakeCluster cluster = new FakeCluster(1, policy);
        AshlarFileSystem fs = cluster.connect();
        FileWriter writer = fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT)) {
      writer.write(ByteBuffer.wrap(content, 0, sources == 0 ? content.length : 0));
      for (int i = 0; i < sources; i++) {
        int length = content.length / sources;
        writer.transferFrom(
            Channels.newChannel(new ByteArrayInputStream(content, i * length, length)));
      }
      assertArrayEquals(content, FakeCluster.get(fs, writer.commit().inode()));
      assertTrue(cluster.state.largestCommit() <= 520, "chunks: " + cluster.state.largestCommit());
    }
  }
}
