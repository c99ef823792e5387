package dev.ashlar.simulation;

import static dev.ashlar.simulation.VolumeModel.BLOCKS;
import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Two gateways share one volume, and check every read against a {@link VolumeModel}. In each step,
 * a gateway opens a connection that either writes with several threads, which takes the lease from
 * the other gateway, or follows the other gateway's writes.
 */
final class VolumeWorkload {
  static final int GATEWAYS = 2;

  private static final long MS = 1_000_000;
  private static final VolumeRef NAME = new VolumeRef("disk", "");
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(30);
  private static final long MEMORY_BYTES = 16 << 20;

  /** Small changes go to these first blocks, so that they often overwrite each other. */
  private static final int HOT_BLOCKS = 48;

  /** Over the 3 MiB from which the engine uploads a commit during the previous one. */
  private static final int LARGE_BLOCKS = 900;

  /** One in this many writing connections has a large write. These cost the most CPU. */
  private static final int LARGE_ONE_IN = 6;

  /** One in this many writing connections ends with a crash or a long pause of its gateway. */
  private static final int FAULT_ONE_IN = 5;

  private final VolumeModel model = new VolumeModel();
  private final Random random;
  private final Trace trace;
  private boolean created;
  private int writingConnections;
  private @Nullable Gateway lastFlusher;
  private int lastFlushedBlock;

  VolumeWorkload(Random random, Trace trace) {
    this.random = random;
    this.trace = trace;
  }

  /** The volumes of one process. */
  final class Gateway {
    private final AshlarFileSystem fs;
    private final SimWorld world;
    private final VolumeService volumes;
    private final boolean writeThrough = random.nextBoolean();
    private final VolumeHost host;

    Gateway(AshlarFileSystem fs, SimWorld world) {
      this.fs = fs;
      this.world = world;
      volumes = new VolumeService(fs, world, world.process().name(), IO_TIMEOUT);
      host = new VolumeHost(volumes, MEMORY_BYTES, writeThrough);
    }

    /** Serves one connection. The machine is the gateway's own. */
    void step(Machine machine) throws AshlarException {
      if (!created) {
        create();
      } else if (random.nextBoolean()) {
        serve(connection -> connection.writeConcurrently(machine));
      } else {
        serve(Connection::follow);
      }
    }

    private void create() throws AshlarException {
      try {
        if (fs.featureLevel() == FeatureLevel.LATEST) {
          if (!volumes.names().contains(NAME)) {
            volumes.create(NAME, (long) BLOCKS * BLOCK_BYTES, "");
          }
          volumes.settings().setSharedWriting(NAME, true);
          created = true;
        }
      } catch (AshlarException e) {
        throw e;
      } catch (IOException e) {
        throw new Violation("The volume cannot be created", e);
      }
    }

    private void serve(Guest guest) throws AshlarException {
      try (VolumeConnection connection =
          host.connect(NAME, /* readOnly= */ false, new Client(world.process().name(), "client"))) {
        guest.run(new Connection(this, connection));
      }
    }
  }

  private interface Guest {
    void run(Connection connection) throws AshlarException;
  }

  /** Reads the whole volume and writes to it, which a healthy cluster must allow. */
  boolean verifyAll(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    Gateway gateway = new Gateway(fs, world);
    gateway.create();
    gateway.serve(connection -> {
      connection.read(0, BLOCKS);
      connection.change(0, 1, /* trim= */ false);
      world.pause(3_000 * MS); // the cleaner does the most in an idle volume
      connection.read(0, BLOCKS);
    });
    try (FileReader log = fs.reader(gateway.volumes.identity(NAME))) {
      if (log.dataRanges(0, BLOCK_BYTES, 1).isEmpty()) {
        trace.count(Coverage.VOLUME_CLEANED);
      }
    }
    return true;
  }

  /** The logical time of the model. */
  long now() {
    return model.tick();
  }

  void allowLossSince(long time) {
    model.allowLossSince(time);
  }

  private final class Connection {
    private final Gateway gateway;
    private final SimWorld world;
    private final VolumeConnection connection;

    /** The changes that have returned, and that no flush has covered yet. */
    private final List<VolumeModel.Change> unflushed = new ArrayList<>();

    private int runningFlushes;

    Connection(Gateway gateway, VolumeConnection connection) {
      this.gateway = gateway;
      this.connection = connection;
      world = gateway.world;
    }

    /** Reads several times in the term of a version lease, always what was flushed last. */
    void follow() throws AshlarException {
      for (int i = 0; i < 200; i++) {
        read(lastFlushedBlock, 1);
        world.pause(random.nextLong(15 * MS));
      }
    }

    void writeConcurrently(Machine machine) throws AshlarException {
      change(random.nextInt(HOT_BLOCKS), 1, /* trim= */ false);
      flush();
      int number = writingConnections++;
      List<CompletableFuture<?>> threads = new ArrayList<>();
      for (int i = 2 + random.nextInt(4); i > 0; i--) {
        threads.add(start(this::smallRequests));
      }
      if (number % LARGE_ONE_IN == 0) {
        threads.add(start(this::largeWrite));
      }
      if (number % FAULT_ONE_IN == 2) {
        world.pause(random.nextLong(20 * MS));
        if (number / FAULT_ONE_IN % 2 == 0) {
          trace.count(Coverage.GATEWAY_CRASH);
          machine.crash(true, 1_000 * MS);
        }
        machine.pause(random.nextLong(25_000 * MS)); // the lease may expire
      }
      threads.forEach(CompletableFuture::join);
      if (random.nextInt(4) == 0) {
        world.pause(2_000 * MS); // the idle cleaner runs, or the other gateway asks for the lease
        smallRequests();
      }
    }

    private CompletableFuture<?> start(Workload.Change requests) {
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      world.startLight(
          "volume-client",
          () -> {
            try {
              requests.make();
            } catch (AshlarException e) {
              world.note("volume: " + e.code() + " " + e.getMessage());
              if (e.code() == ErrorCode.INTERNAL) {
                throw new Violation("A request to the volume met a bug", e);
              }
            } finally {
              done.complete(true);
            }
          });
      return done;
    }

    private void smallRequests() throws AshlarException {
      for (int i = 0; i < 8; i++) {
        int first = random.nextInt(HOT_BLOCKS);
        int count = 1 + random.nextInt(4);
        switch (random.nextInt(8)) {
          case 0 -> change(first, count, /* trim= */ true);
          case 1, 2 -> read(first, count);
          default -> change(first, count, /* trim= */ false);
        }
        if (random.nextBoolean()) {
          flush();
        }
        world.pause(random.nextLong(MS));
      }
    }

    private void largeWrite() throws AshlarException {
      for (int i = 0; i < 100 && runningFlushes == 0; i++) {
        world.pause(MS / 10);
      }
      change(random.nextInt(BLOCKS - LARGE_BLOCKS), LARGE_BLOCKS, /* trim= */ false);
      flush();
    }

    void change(int first, int count, boolean trim) throws AshlarException {
      connection.beforeChange();
      VolumeModel.Change change = model.begin(this, first, count, trim);
      long offset = (long) first * BLOCK_BYTES;
      Workload.Change request =
          trim
              ? () -> connection.device().trim(offset, (long) count * BLOCK_BYTES)
              : () -> connection.device().write(offset, change.data());
      boolean success = false;
      try {
        if (gateway.writeThrough) {
          makeDurable(List.of(change), request);
        } else {
          request.make();
          unflushed.add(change);
        }
        success = true;
      } finally {
        change.end(success);
      }
    }

    private void flush() throws AshlarException {
      if (!unflushed.isEmpty()) {
        makeDurable(List.copyOf(unflushed), connection.device()::flush);
      }
    }

    private void makeDurable(List<VolumeModel.Change> changes, Workload.Change request)
        throws AshlarException {
      boolean concurrent = runningFlushes++ > 0;
      try {
        request.make();
      } finally {
        runningFlushes--;
      }
      changes.forEach(VolumeModel.Change::flushed);
      unflushed.removeAll(changes);
      lastFlushedBlock = changes.getLast().first + changes.getLast().count - 1;
      if (concurrent) {
        boolean large = changes.stream().anyMatch(change -> change.count == LARGE_BLOCKS);
        trace.count(large ? Coverage.LARGE_CONCURRENT_FLUSH : Coverage.CONCURRENT_FLUSH);
      }
      if (lastFlusher != null && lastFlusher != gateway) {
        trace.count(Coverage.VOLUME_HANDOVER);
      }
      lastFlusher = gateway;
    }

    void read(int first, int count) throws AshlarException {
      long begun = model.tick();
      ByteBuffer data = ByteBuffer.allocate(count * BLOCK_BYTES);
      connection.device().read((long) first * BLOCK_BYTES, data);
      model.check(this, begun, first, data.clear());
    }
  }
}
