package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The job stays exact, and frees space, when snapshots come faster than it absorbs them. */
@Tag("extended")
class SlowStoreJobTest extends StoreFixture {
  private static final int BLOCKS = 512;

  private InterceptedClient job;

  @BeforeEach
  void connect() throws AshlarException {
    job = own(new InterceptedClient(ClientConfig.of(cluster.address())));
  }

  @Override
  AshlarFileSystem jobClient() {
    return job.files();
  }

  private static void run(Calls.Action<IOException> action) {
    try {
      action.run();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Makes each log take the job longer than its turn. */
  private void slowJob() {
    job.intercept((request, forward) -> {
      if (request instanceof StoreCommand.FreezeLog) {
        skip(Duration.ofSeconds(2));
      }
      return forward.get();
    });
  }

  @Test
  void snapshotThatTheJobHasNotListedIsAbsorbedBeforeItsVolume() throws IOException {
    int[] tags = createFilled("late", BLOCKS);
    volumes.snapshot(name("late@s1"));
    long log = volumes.identity(name("late"));
    AtomicReference<int[]> late = new AtomicReference<>();
    job.intercept((request, forward) -> {
      if (request instanceof StoreCommand.FreezeLog freeze
          && freeze.log() == log
          && late.get() == null) {
        run(() -> {
          overwrite("late", tags, 0, 100, 2);
          volumes.snapshot(name("late@s2"));
          late.set(tags.clone());
          overwrite("late", tags, 200, 10, 3);
        });
      }
      return forward.get();
    });
    absorbAll();

    assertEquals(differences(late.get(), tags), changes("late@s2", "late"));
    verify("late@s2", late.get());
  }

  @Test
  void spaceIsFreedWhileSnapshotsKeepWaiting() throws IOException {
    int[] tags = createFilled("hasty", BLOCKS);
    slowJob();
    AtomicInteger taken = new AtomicInteger();
    try (AttachedVolume volume = volumes.attach(name("hasty"), MEMORY)) {
      roundsUntil(
          "the volume to get a base",
          () -> {
            int number = taken.incrementAndGet();
            write(volume, tags, number % BLOCKS, 1, 1 + number);
            volume.flush();
            volumes.snapshot(name("hasty@a" + number));
            volumes.snapshot(name("hasty@b" + number));
            if (number > 3) {
              volumes.remove(name("hasty@a" + (number - 3)));
              volumes.remove(name("hasty@b" + (number - 3)));
            }
            return baseOf("hasty").hasData();
          });
    }
    verify("hasty", tags);
    volumes.removeWithSnapshots(name("hasty"));
  }

  @Test
  void comparisonNoticesThatTheJobHasOvertakenIt() throws IOException {
    int[] tags = createFilled("overtaken", BLOCKS);
    volumes.snapshot(name("overtaken@s1"));
    int[] before = tags.clone();
    overwrite("overtaken", tags, 7, 3, 2);
    volumes.snapshot(name("overtaken@s2"));
    slowJob();
    roundsUntil("the first snapshot", () -> isStub("overtaken@s1"));
    assertFalse(isStub("overtaken@s2"));

    InterceptedClient reader = own(new InterceptedClient(ClientConfig.of(cluster.address())));
    AtomicBoolean openedLater = new AtomicBoolean();
    reader.intercept((request, forward) -> {
      if (openedLater.get() && request instanceof VolumeRequest.FindStoreFiles) {
        openedLater.set(false);
        run(this::absorbAll);
      }
      openedLater.compareAndSet(false, request.toString().contains("overtaken@s2"));
      return forward.get();
    });
    VolumeService slow =
        new VolumeService(reader.files(), RealWorld.INSTANCE, "slow", Duration.ofSeconds(30));

    assertEquals(differences(before, tags), changes(slow, "overtaken@s1", "overtaken@s2"));
    assertTrue(isStub("overtaken@s2"));
  }
}
