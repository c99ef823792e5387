package dev.ashlar.launcher;

import dev.ashlar.block.nbd.CacheMode;
import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;

/**
 * The part of a {@link AotTraining} in which a client uses a volume through the NBD gateway.
 * Without it, a gateway loads those classes during its first read and its first write.
 */
final class TrainingGateway {
  private static final String VOLUME = "gateway";
  private static final int MIB = 1 << 20;
  private static final int SIZE = 8 * MIB;
  private static final int SMALL_BYTES = 4096;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private TrainingGateway() {}

  static void run(String cluster) throws IOException {
    try (AshlarFileSystem files = AshlarFileSystem.connect(ClientConfig.of(cluster))) {
      VolumeService volumes =
          new VolumeService(files, RealWorld.INSTANCE, AotTraining.COMMAND, TIMEOUT);
      VolumeRef name = VolumeRef.parse(VOLUME);
      volumes.create(name, SIZE, "");
      try (AttachedVolume volume = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        volume.write(0, ByteBuffer.allocate(SIZE));
      }
      VolumeExports exports =
          new VolumeExports(
              volumes, false, VolumeConfig.DEFAULT_MEMORY_BYTES, CacheMode.WRITETHROUGH);
      try (NbdServer server =
              NbdServer.start(
                  new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), exports, TIMEOUT);
          SocketChannel socket = SocketChannel.open(server.address())) {
        use(connect(OpenExport.negotiate(socket, VOLUME)));
      }
    }
  }

  private static NbdClient connect(OpenExport export) {
    NbdClient client = new NbdClient(TIMEOUT);
    RealWorld.INSTANCE.startLight(
        "training-nbd-replies",
        () -> {
          try {
            client.serve(export);
          } catch (IOException closed) {
            client.giveUp(); // the only connection has ended, so open requests must fail
          }
        });
    return client;
  }

  /** Reads before it writes, because a gateway without the lease reads differently. */
  private static void use(NbdClient client) throws IOException {
    for (int bytes : new int[] {MIB, SMALL_BYTES}) {
      for (int offset = 0; offset < SIZE; offset += MIB) {
        client.read(offset, ByteBuffer.allocate(bytes));
      }
      for (int offset = 0; offset < SIZE; offset += MIB) {
        client.write(offset, ByteBuffer.allocate(bytes));
      }
    }
    client.trim(0, MIB);
    client.flush();
  }
}
