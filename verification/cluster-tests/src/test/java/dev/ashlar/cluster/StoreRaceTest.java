package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A process stops just before one of its commands, and others change the volumes meanwhile. */
@NullMarked
@Tag("extended")
class StoreRaceTest extends StoreFixture {
  private static final int BLOCKS = 64;
  private static final long SEGMENT_BYTES = 32 << 20;

  private InterceptedClient slowClient;
  private VolumeService slow;

  @BeforeEach
  void connect() throws AshlarException {
    slowClient = own(new InterceptedClient(ClientConfig.of(cluster.address())));
    slow =
        new VolumeService(slowClient.files(), RealWorld.INSTANCE, "slow", Duration.ofSeconds(30));
  }

  @Override
  AshlarFileSystem jobClient() {
    return slowClient.files();
  }

  /** Creates a volume with the snapshot s1 in a store, and a clone with the suffix -clone. */
  private int[] createWithClone(String volume) throws IOException {
    int[] tags = createFilled(volume, BLOCKS);
    volumes.snapshot(name(volume + "@s1"));
    absorbAll();
    volumes.cloneSnapshot(name(volume + "@s1"), name(volume + "-clone"));
    return tags;
  }

  /**
   * Runs an action before the next request of a type. The result tells whether that has happened.
   */
  private AtomicBoolean before(Class<?> type, Calls.Action<IOException> action) {
    AtomicBoolean seen = new AtomicBoolean();
    slowClient.intercept((request, forward) -> {
      if (type.isInstance(request) && !seen.getAndSet(true)) {
        run(action);
      }
      return forward.get();
    });
    return seen;
  }

  private static void run(Calls.Action<IOException> action) {
    try {
      action.run();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void lateJobLeavesTheLaneOfTheNextVolumeWithThatName() throws IOException {
    int[] tags = createWithClone("db");
    int[] cloned = tags.clone();
    overwrite("db-clone", cloned, 0, 8, 2);
    volumes.snapshot(name("db-clone@s2")); // gives the clone a lane of its own
    absorbAll();
    overwrite("db", tags, 8, 8, 3);
    volumes.snapshot(name("db@s3"));
    AtomicBoolean swapped =
        before(
            StoreCommand.FreezeLog.class,
            () -> {
              volumes.rename(name("db"), name("db-old"));
              volumes.rename(name("db-clone"), name("db"));
            });
    roundsUntil("the snapshot to be absorbed", () -> swapped.get() && isStub("db-old@s3"));
    verify("db", cloned);
    volumes.removeWithSnapshots(name("db"));
    verify("db-old@s3", tags);
  }

  @Test
  void aVolumeThatGoesAtAnyStepOfARoundIsNoFailureOfTheJob() throws IOException {
    AtomicInteger remaining = new AtomicInteger();
    Thread job = Thread.currentThread();
    slowClient.intercept((request, forward) -> {
      if (Thread.currentThread().equals(job)
          && !(request instanceof ChunkRequest)
          && remaining.decrementAndGet() == 0) {
        run(() -> volumes.removeWithSnapshots(name("passing")));
      }
      return forward.get();
    });
    for (int step = 1; remaining.get() <= 0; step += 1 + step / 12) {
      createFilled("passing", BLOCKS);
      volumes.snapshot(name("passing@s1"));
      remaining.set(step);
      for (int i = 0; i < 4 && remaining.get() > 0; i++) {
        round();
        assertEquals(Map.of(), jobFailures(), "step " + step);
      }
    }
    remaining.set(0);
    volumes.removeWithSnapshots(name("passing"));
  }

  /** A recovery of the masters may lack the new base, and still apply that journal. */
  @Test
  void newBaseStaysOutOfAJournalThatIsOlder() throws IOException {
    int[] tags = createFilled("journaled", BLOCKS);
    volumes.snapshot(name("journaled@s1"));
    absorbAll();
    long inode = volumes.identity(name("journaled"));
    List<Object> sent = new CopyOnWriteArrayList<>();
    AtomicBoolean opened = new AtomicBoolean();
    try (InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()));
        AttachedVolume volume =
            new VolumeService(client.files(), RealWorld.INSTANCE, "writer", Duration.ofSeconds(30))
                .attach(name("journaled"), MEMORY)) {
      write(volume, tags, 0, 8, 2);
      volume.flush();

      AtomicBoolean seen = new AtomicBoolean();
      long logBytes = fs.getattr(inode).size();
      client.intercept((request, forward) -> {
        if (opened.get() && (request instanceof CommitFiles || request instanceof ReplicaRequest)) {
          sent.add(request);
        }
        CompletableFuture<RpcReply> reply = forward.get();
        if (request instanceof VolumeRequest.GetVolume
            && reply.join().message() instanceof VolumeReply.Page page
            && page.volumes().getFirst().row().content().announced() != null
            && !seen.getAndSet(true)) {
          run(() -> {
            while (fs.getattr(inode).size()
                < logBytes + SEGMENT_BYTES) { // or the rebase would commit
              write(volume, tags, 0, BLOCKS, 3);
              volume.flush();
            }
            while (fs.admin().journals().isEmpty()) {
              write(volume, tags, 0, 1, 3);
              volume.flush();
            }
          });
          opened.set(true);
        }
        return reply;
      });
      volumes.snapshot(name("journaled@s2"));
      roundsUntil("the writer to take its base", () -> !sent.isEmpty());
    }
    // This small log drops its old segments with the new base, which forces a commit as well.
    CommitFiles first = assertInstanceOf(CommitFiles.class, sent.getFirst());
    assertTrue(first.files().getFirst().edits().stream().allMatch(edit -> edit.slot() >= 0));
    verify("journaled", tags);
  }

  @Test
  void cloneFailsIfItsOriginIsReplacedMeanwhile() throws IOException {
    var _ = createWithClone("origin");
    var _ =
        before(
            VolumeCommand.CloneVolume.class,
            () -> {
              volumes.removeWithSnapshots(name("origin"));
              volumes.create(name("origin"), 1 << 20, "");
              volumes.snapshot(name("origin@s1"));
            });

    AshlarException failure =
        assertThrows(
            AshlarException.class, () -> slow.cloneSnapshot(name("origin@s1"), name("orphan")));

    assertEquals(ErrorReason.TARGET_CHANGED, failure.reason());
    assertEquals(List.of(), volumes.names("orphan"));
  }

  /** Runs a second job, which takes the stores over from the first, until a condition holds. */
  private void successorRunsUntil(Calls.Call<Boolean, IOException> condition) {
    AtomicLong skippedNs = new AtomicLong();
    VolumeReclaimer successor =
        new VolumeReclaimer(fs, ShiftedWorld.of(() -> System.nanoTime() + skippedNs.get()));
    InProcessCluster.await(
        "the second job",
        () -> {
          skippedNs.addAndGet(Duration.ofSeconds(4).toNanos());
          var _ = successor.round();
          return condition.run();
        });
  }

  @Test
  void replacedJobCannotAnnounceAnEpochThatItsSuccessorHasReleased() throws IOException {
    int[] tags = createWithClone("paused");
    overwrite("paused", tags, 0, 8, 2);
    volumes.snapshot(name("paused@s2"));
    int[] second = tags.clone();
    overwrite("paused", tags, 0, 8, 3);
    AtomicBoolean replaced =
        before(
            StoreCommand.AnnounceBase.class, () -> successorRunsUntil(() -> isAbsorbed(catalog())));

    roundsUntil("the first job to wake", replaced::get);
    absorbAll();

    verify("paused@s2", second);
    verify("paused", tags);
  }

  @Test
  void jobKeepsAnEpochThatAnotherHasAnnouncedSinceItsListing() throws IOException {
    int[] tags = createWithClone("listed");
    overwrite("listed", tags, 0, 8, 2);
    volumes.snapshot(name("listed@s2"));
    absorbAll();
    volumes.remove(name("listed-clone"));
    volumes.remove(name("listed@s1")); // which leaves garbage
    AtomicBoolean overtaken =
        before(
            StoreCommand.LeaseStoreFile.class,
            () -> {
              overwrite("listed", tags, 8, 8, 3);
              volumes.snapshot(name("listed@s3"));
              successorRunsUntil(() -> isAbsorbed(catalog()));
            });

    roundsUntil("the first job to wake", overtaken::get);
    absorbAll();

    verify("listed@s3", tags);
  }
}
