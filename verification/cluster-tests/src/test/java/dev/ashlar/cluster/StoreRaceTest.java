package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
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
   * Runs an action before each of the next commands that name an entry with this prefix.
   *
   * @return the number of those commands so far
   */
  private AtomicInteger before(String prefix, int times, Calls.Action<IOException> action) {
    AtomicInteger seen = new AtomicInteger();
    slowClient.intercept((request, forward) -> {
      if (request instanceof Command
          && request.toString().contains(prefix)
          && seen.getAndIncrement() < times) {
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

  private AtomicInteger giveNameToCloneBeforeUnlink(String volume) {
    return before(
        volume + "@.index", 1, () -> volumes.rename(name(volume + "-clone"), name(volume)));
  }

  private long directory() throws AshlarException {
    return fs.resolve("/.volumes").attr().inode();
  }

  private void changeDirectory() throws AshlarException {
    var _ = fs.mkdir(directory(), "noise", 0700);
    fs.rmdir(directory(), "noise");
  }

  private List<String> names(String prefix) throws AshlarException {
    return entries().stream()
        .map(MasterReply.Entry::name)
        .filter(name -> name.startsWith(prefix))
        .toList();
  }

  /** Leaves the links of a volume behind, as a removal does that is killed. */
  private void unlinkLogs(String volume) throws AshlarException {
    fs.unlink(directory(), volume + "@s1");
    fs.unlink(directory(), volume);
  }

  @Test
  void lateJobLeavesTheLinksOfTheNextVolumeWithThatName() throws IOException {
    int[] tags = createWithClone("job");
    unlinkLogs("job");
    AtomicInteger unlinks = giveNameToCloneBeforeUnlink("job");
    roundsUntil("the job to remove the links", () -> unlinks.get() > 0);
    verify("job", tags);
  }

  @Test
  void lateRemovalLeavesTheLinksOfTheNextVolumeWithThatName() throws IOException {
    int[] tags = createWithClone("removed");
    var _ = giveNameToCloneBeforeUnlink("removed");
    slow.removeWithSnapshots(name("removed"));
    verify("removed", tags);
  }

  @Test
  void lateRenameLeavesTheLinksOfTheNextVolumeWithThatName() throws IOException {
    int[] tags = createWithClone("renamed");
    var _ = giveNameToCloneBeforeUnlink("renamed");
    slow.rename(name("renamed"), name("elsewhere"));
    verify("renamed", tags);
    verify("elsewhere@s1", tags);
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
    AtomicBoolean swapped = new AtomicBoolean();
    slowClient.intercept((request, forward) -> {
      CompletableFuture<RpcReply> reply = forward.get();
      if (request instanceof Command
          && request.toString().contains("db@.log-")
          && !swapped.getAndSet(true)) {
        var _ = reply.join();
        run(() -> {
          volumes.rename(name("db"), name("db-old"));
          volumes.rename(name("db-clone"), name("db"));
        });
      }
      return reply;
    });
    roundsUntil("the snapshot to be absorbed", () -> swapped.get() && isStub("db-old@s3"));
    verify("db", cloned);
    volumes.removeWithSnapshots(name("db"));
    verify("db-old@s3", tags);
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
      byte[] oldNotice = fs.getxattr(inode, BaseNotice.ATTRIBUTE);
      AtomicBoolean seen = new AtomicBoolean();
      long logBytes = fs.getattr(inode).size();
      client.intercept((request, forward) -> {
        if (opened.get() && (request instanceof CommitFiles || request instanceof ReplicaRequest)) {
          sent.add(request);
        }
        CompletableFuture<RpcReply> reply = forward.get();
        if (request instanceof MasterRequest.GetXattr get
            && get.name().equals(BaseNotice.ATTRIBUTE)
            && reply.join().message() instanceof MasterReply.Bytes notice
            && !Arrays.equals(notice.bytes(), oldNotice)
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
  void removalTriesAgainAfterAnUnrelatedChange() throws IOException {
    var _ = createWithClone("retried");
    // With a clock that stands still, a slow machine cannot end the attempts.
    VolumeService patient =
        new VolumeService(
            slowClient.files(), ShiftedWorld.of(() -> 0), "slow", Duration.ofSeconds(30));
    var _ = before("retried@.index", 2, this::changeDirectory);
    patient.removeWithSnapshots(name("retried"));
    assertEquals(List.of(), names("retried@"));
  }

  @Test
  void jobAbsorbsWhileChangesKeepItFromRemovingLinks() throws IOException {
    int[] tags = createWithClone("noisy");
    unlinkLogs("noisy");
    AtomicInteger unlinks = before("noisy@.index", Integer.MAX_VALUE, this::changeDirectory);
    overwrite("noisy-clone", tags, 0, 1, 2);
    volumes.snapshot(name("noisy-clone@s2"));
    absorbAll();
    assertTrue(unlinks.get() > 0 && !names("noisy@.index").isEmpty());

    slowClient.intercept(InterceptedClient.Interceptor.NONE);
    roundsUntil("the links to go", () -> names("noisy@").isEmpty());
    verify("noisy-clone@s2", tags);
  }

  @Test
  void readerGivesUpOnALogThatKeepsChanging() throws IOException {
    var _ = createWithClone("restless");
    volumes.remove(name("restless-clone"));
    long log = volumes.identity(name("restless"));
    for (String link : names("restless@.index")) {
      fs.unlink(directory(), link); // so that every attempt finds its base gone
    }
    AtomicLong nowNs = new AtomicLong();
    int[] changes = {0};
    slowClient.intercept((request, forward) -> {
      if (request instanceof CommittedRequest.CommittedReadDir && ++changes[0] < 100) {
        nowNs.addAndGet(Duration.ofSeconds(10).toNanos());
        run(() -> {
          try (FileHandle file = fs.open(log, OpenMode.WRITE)) {
            long bytes = fs.getattr(log).size();
            var _ = fs.truncate(file, bytes + 1);
            var _ = fs.truncate(file, bytes);
          }
        });
      }
      return forward.get();
    });
    VolumeService reader =
        new VolumeService(
            slowClient.files(), ShiftedWorld.of(nowNs::get), "slow", Duration.ofSeconds(30));
    AshlarException failure =
        assertThrows(AshlarException.class, () -> reader.attachReadOnly(name("restless"), MEMORY));
    assertEquals(ErrorCode.CONFLICT, failure.code(), failure.getMessage());
    volumes.removeWithSnapshots(name("restless"));
  }

  @Test
  void cloneFailsIfItsOriginGoesBeforeItHasTheLinks() throws IOException {
    var _ = createWithClone("origin");
    volumes.remove(name("origin-clone"));
    var _ = before("orphan@.", 1, () -> volumes.removeWithSnapshots(name("origin")));
    AshlarException failure =
        assertThrows(
            AshlarException.class, () -> slow.cloneSnapshot(name("origin@s1"), name("orphan")));
    assertEquals(ErrorCode.VERSION_GONE, failure.code());
    assertEquals(List.of(), names("orphan"));
  }
}
