package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A history of volumes, and the content that it leads to. {@link #perform} also runs on the jars of
 * the releases that wrote the fixtures. Blocks have the numbers of {@link StoreFixture#write}.
 */
final class VolumeScript {
  private static final int BLOCK = 4096;
  private static final int FILL_BLOCKS = 1024;

  /** The number of each block, by volume and snapshot. */
  final Map<String, int[]> states = new TreeMap<>();

  private final List<String> lines = new ArrayList<>();
  private final Random random;
  private int tag = 1;

  VolumeScript(Random random) {
    this.random = random;
  }

  void createFilled(String volume, int blocks) {
    states.put(volume, new int[blocks]);
    lines.add("create " + volume + " " + blocks);
    for (int block = 0; block < blocks; block += FILL_BLOCKS) {
      change(volume, block, Math.min(FILL_BLOCKS, blocks - block), 1);
    }
  }

  /** Writes or trims random ranges. */
  void churn(String volume, int changes, int maxBlocks) {
    for (int i = 0; i < changes; i++) {
      int count = 1 + random.nextInt(maxBlocks);
      int block = random.nextInt(states.get(volume).length - count);
      change(volume, block, count, random.nextInt(5) == 0 ? 0 : ++tag);
    }
  }

  private void change(String volume, int block, int count, int number) {
    Arrays.fill(states.get(volume), block, block + count, number);
    lines.add("change %s %d %d %d".formatted(volume, block, count, number));
  }

  void snapshot(String snapshot) {
    states.put(snapshot, states.get(volumeOf(snapshot)).clone());
    lines.add("snapshot " + snapshot);
  }

  void rollback(String snapshot) {
    states.put(volumeOf(snapshot), states.get(snapshot).clone());
    lines.add("rollback " + snapshot);
  }

  void cloneSnapshot(String snapshot, String volume) {
    states.put(volume, states.get(snapshot).clone());
    lines.add("clone " + snapshot + " " + volume);
  }

  static String volumeOf(String name) {
    return name.split("@", -1)[0];
  }

  void perform(String cluster) throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster))) {
      VolumeService volumes =
          new VolumeService(fs, RealWorld.INSTANCE, "script", Duration.ofMinutes(1));
      Map<String, AttachedVolume> attached = new HashMap<>();
      for (String line : lines) {
        perform(volumes, attached, line.split(" ", -1));
      }
      for (AttachedVolume volume : attached.values()) {
        volume.close();
      }
    }
  }

  private static void perform(
      VolumeService volumes, Map<String, AttachedVolume> attached, String[] words)
      throws IOException {
    VolumeRef name = VolumeRef.parse(words[1]);
    switch (words[0]) {
      case "create" -> volumes.create(name, Long.parseLong(words[2]) * BLOCK, "");
      case "change" -> {
        if (!attached.containsKey(name.volume())) {
          attached.put(name.volume(), volumes.attach(name, () -> 16 << 20));
        }
        int[] numbers = Stream.of(words).skip(2).mapToInt(Integer::parseInt).toArray();
        long offset = (long) numbers[0] * BLOCK;
        if (numbers[2] == 0) {
          attached.get(name.volume()).trim(offset, (long) numbers[1] * BLOCK);
        } else {
          attached.get(name.volume()).write(offset, blocks(numbers[0], numbers[1], numbers[2]));
        }
      }
      case "snapshot" -> {
        attached.get(name.volume()).flush();
        volumes.snapshot(name);
      }
      case "rollback" -> {
        attached.remove(name.volume()).close();
        volumes.rollback(name);
      }
      case "clone" -> volumes.cloneSnapshot(name, VolumeRef.parse(words[2]));
      default -> throw new IllegalArgumentException(words[0]);
    }
  }

  /** Returns blocks that have a number and their own address. */
  static ByteBuffer blocks(int first, int count, int number) {
    ByteBuffer data = ByteBuffer.allocate(count * BLOCK);
    for (int i = 0; i < count; i++) {
      data.putInt(i * BLOCK, number).putInt(i * BLOCK + 4, first + i);
    }
    return data;
  }
}
