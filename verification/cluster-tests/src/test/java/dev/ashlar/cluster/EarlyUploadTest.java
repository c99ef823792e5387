package dev.ashlar.cluster;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.testing.Ports;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lease.LeasedLogs;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.PipelinedLogFile;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A volume uploads its next commit during the current one, and then loses its lease or its space.
 */
@Tag("extended")
final class EarlyUploadTest {
  private static final int MIB = 1 << 20;
  private static final int SIZE = 5 * MIB;
  private static final VolumeConfig CONFIG =
      VolumeConfig.standard(RealWorld.INSTANCE, 1L << 40, () -> 64 * MIB, () -> {});

  /** Ends a nested flush at the point where another thread would wait for the running commit. */
  private static final class WouldWait extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private enum Fault {
    LEASE_LOST_BEFORE_THE_UPLOAD,
    LEASE_LOST_AFTER_THE_UPLOAD,
    /** The cluster stays full, so this must be the last. */
    FULL_CLUSTER
  }

  @Test
  void flushedWritesSurviveTheFaultAndACrash(@TempDir Path dir) throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 0).empty()) {
      cluster.startMaster(1).awaitStarted(Duration.ofMinutes(1));
      try (var _ = smallServer(cluster, dir.resolve("a"));
          var _ = smallServer(cluster, dir.resolve("b"));
          var _ = smallServer(cluster, dir.resolve("c"));
          AshlarFileSystem fs = cluster.connect();
          AshlarFileSystem admin = cluster.connect()) {
        InProcessCluster.await("all disks", () -> !fs.admin().status().groups().isEmpty());
        for (Fault fault : Fault.values()) {
          new Run(fs, admin, fault).check();
        }
      }
    }
  }

  private static ChunkServer smallServer(InProcessCluster cluster, Path home) throws IOException {
    InetSocketAddress bind = new InetSocketAddress(InetAddress.getLoopbackAddress(), Ports.free());
    ChunkServerConfig config =
        ChunkServerConfig.of(
            home.getFileName().toString(), bind, cluster.addresses(), List.of(home));
    return ChunkServer.start(with(config, "disks", List.of(new DiskDir(home, 96 * MIB, false))));
  }

  private static final class Run {
    private final AshlarFileSystem fs;
    private final AshlarFileSystem admin;
    private final Fault fault;
    private final VolumeRef name;
    private final PipelinedLogFile log;
    private final Volume volume;
    private final byte[] model = new byte[SIZE];
    private boolean armed;
    private boolean nested;
    private boolean uploaded;
    private boolean usedReserve;

    Run(AshlarFileSystem fs, AshlarFileSystem admin, Fault fault) throws IOException {
      this.fs = fs;
      this.admin = admin;
      this.fault = fault;
      name = new VolumeRef("volume-" + fault, "");
      new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofMinutes(1))
          .create(name, SIZE, "");
      log = LeasedLogs.lease(fs, name);
      Class<?>[] type = {PipelinedLogFile.class};
      Object spy =
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              type,
              (_, method, arguments) -> intercept(method, arguments));
      volume = Volume.open((PipelinedLogFile) spy, CONFIG);
      Seed.random().nextBytes(model);
    }

    private Object intercept(Method method, Object[] arguments) throws Throwable {
      if (nested && Set.of("write", "sync", "endChunk").contains(method.getName())) {
        throw new WouldWait();
      }
      if (armed && method.getName().equals("sync")) {
        armed = false;
        uploadEarly();
      }
      uploaded |= method.getName().equals("writeAhead");
      usedReserve |= method.getName().equals("useReserve") && arguments[0].equals(true);
      try {
        return method.invoke(log, arguments);
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    }

    private void uploadEarly() throws AshlarException {
      volume.write(MIB, ByteBuffer.wrap(model, MIB, SIZE - MIB));
      inject(Fault.LEASE_LOST_BEFORE_THE_UPLOAD, () -> LeasedLogs.expire(fs, log));
      inject(Fault.FULL_CLUSTER, this::fillCluster);
      nested = true;
      assertThrows(WouldWait.class, volume::flush);
      nested = false;
      inject(Fault.LEASE_LOST_AFTER_THE_UPLOAD, () -> LeasedLogs.expire(fs, log));
    }

    private void inject(Fault when, Calls.Action<AshlarException> action) throws AshlarException {
      if (fault == when) {
        action.run();
      }
    }

    private void fillCluster() throws AshlarException {
      for (int i = 0; ; i++) {
        try (FileWriter filler = admin.stage("/filler-" + i, StageOptions.DEFAULT)) {
          var _ = filler.write(ByteBuffer.wrap(model));
          var _ = filler.commit();
        } catch (AshlarException e) {
          assertEquals(ErrorCode.NO_SPACE, e.code());
          return;
        }
      }
    }

    void check() throws AshlarException {
      volume.write(0, ByteBuffer.wrap(model, 0, MIB));
      armed = true;
      if (fault == Fault.FULL_CLUSTER) {
        volume.flush();
      } else {
        assertEquals(ErrorCode.RETRY, assertThrows(AshlarException.class, volume::flush).code());
      }
      assertTrue(uploaded, fault.name());

      volume.flush();
      assertEquals(fault == Fault.FULL_CLUSTER, usedReserve, fault.name());
      LeasedLogs.abort(log);
      PipelinedLogFile reopened = LeasedLogs.lease(fs, name);
      ByteBuffer content = ByteBuffer.allocate(SIZE);
      Volume.open(reopened, CONFIG).read(0, content);
      LeasedLogs.abort(reopened);
      assertEquals(-1, Arrays.mismatch(model, content.array()), fault.name());
    }
  }
}
