package dev.ashlar.bench;

import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.NullMarked;

/**
 * The volumes of {@link ReferenceCase}. They are written through an NBD gateway and stay attached
 * to it. A chunk of 64 KiB, the smallest that rs-4-2 allows, stands for one of 32 MiB.
 */
@NullMarked
final class ScaleVolumes {
  private static final Policy POLICY = Policy.parse(ReferenceSize.POLICY + "-16k-16k");
  private static final int REQUEST_BYTES = 4 << 20;
  private static final int THREADS = 4;
  private static final Duration IO_TIMEOUT = Duration.ofMinutes(10);

  /** A schedule takes its first snapshot at once. No second one may disturb a later figure. */
  private static final Duration SCHEDULE_INTERVAL = Duration.ofDays(365);

  private final AshlarFileSystem fs;
  private final VolumeService volumes;
  private final List<Integer> chunks;
  private final Map<Integer, NbdClient> clients = new ConcurrentHashMap<>();

  ScaleVolumes(AshlarFileSystem fs, ReferenceSize size) {
    this.fs = fs;
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "ashlar bench", IO_TIMEOUT);
    chunks = size.volumeChunks();
  }

  int count() {
    return chunks.size();
  }

  String largest() {
    return name(0).volume();
  }

  /** Creates and fills the volumes. Their connections end with the cluster. */
  void fill(Testbed cluster, int gatewayPort) throws IOException {
    Parallel.run(
        THREADS,
        count(),
        volume -> {
          volumes.create(name(volume), bytes(volume), POLICY.toString());
          NbdClient client = connect(cluster, gatewayPort, volume);
          clients.put(volume, client);
          byte[] pattern = pattern(volume);
          for (long offset = 0; offset < bytes(volume); offset += REQUEST_BYTES) {
            int length = (int) Math.min(REQUEST_BYTES, bytes(volume) - offset);
            client.write(offset, ByteBuffer.wrap(pattern, 0, length));
          }
        });
  }

  private static NbdClient connect(Testbed cluster, int port, int volume) throws IOException {
    SocketChannel socket =
        SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    cluster.own(socket);
    OpenExport export = OpenExport.negotiate(socket, name(volume).volume());
    NbdClient client = new NbdClient(IO_TIMEOUT);
    Thread.ofPlatform()
        .daemon()
        .name("bench-nbd-" + volume)
        .start(() -> {
          try {
            client.serve(export);
          } catch (IOException _) {
            client.giveUp(); // the next request reports it
          }
        });
    return client;
  }

  /** Gives each volume all its snapshots, with the names of a schedule's first hours in 1970. */
  void takeSnapshots() throws IOException {
    Parallel.run(
        THREADS,
        count(),
        volume -> {
          for (int hour = 0; hour < ReferenceSize.SNAPSHOTS_PER_VOLUME; hour++) {
            volumes.snapshot(snapshot(volume, hour));
          }
        });
  }

  /** Makes the cluster's own job take a new snapshot of each volume, and remove the oldest. */
  void schedule() throws IOException {
    for (int volume = 0; volume < count(); volume++) {
      volumes.schedule(name(volume), SCHEDULE_INTERVAL, ReferenceSize.SNAPSHOTS_PER_VOLUME);
    }
  }

  /** The number of volumes whose oldest snapshot the job has not replaced yet. */
  int unrotated() throws IOException {
    long directory = fs.resolve(VolumeFiles.DIRECTORY).attr().inode();
    int left = 0;
    for (int volume = 0; volume < count(); volume++) {
      String oldest = snapshot(volume, 0).toString();
      left += Calls.attempt(() -> fs.lookup(directory, oldest), ErrorCode.NOT_FOUND) ? 1 : 0;
    }
    return left;
  }

  /** Fails unless the start of each volume reads back through the gateway as it was written. */
  void verify() throws IOException {
    for (Map.Entry<Integer, NbdClient> client : clients.entrySet()) {
      int volume = client.getKey();
      byte[] read = new byte[(int) Math.min(REQUEST_BYTES, bytes(volume))];
      client.getValue().read(0, ByteBuffer.wrap(read));
      if (!ByteBuffer.wrap(read).equals(ByteBuffer.wrap(pattern(volume), 0, read.length))) {
        throw new IOException(name(volume) + " does not have the content that was written");
      }
    }
  }

  private long bytes(int volume) {
    return chunks.get(volume) * POLICY.chunkBytes();
  }

  private static VolumeRef name(int volume) {
    return new VolumeRef("volume-" + volume, "");
  }

  private static VolumeRef snapshot(int volume, int hour) {
    return new VolumeRef(
        name(volume).volume(),
        SnapshotNames.timed(ScheduledNames.PREFIX, Duration.ofHours(hour).toMillis()));
  }

  private static byte[] pattern(int volume) {
    byte[] bytes = new byte[REQUEST_BYTES];
    new SplittableRandom(volume).nextBytes(bytes);
    return bytes;
  }
}
