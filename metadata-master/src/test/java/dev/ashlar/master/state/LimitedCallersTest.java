package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.RandomRecords;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Sends every command with limited credentials, and lists those that they can never use. */
class LimitedCallersTest {
  private static final PeerIdentity HOST = PeerIdentity.of("host", IdentityRole.CLIENT);
  private static final int SAMPLES = 60;

  /**
   * Allocate is refused only if it would extend a chunk, FenceVolume only with a permit, and
   * RemoveVolume only for a copy.
   */
  private static final String CLOSED_TO_ALL =
      """
      Allocate Detach SetQuota SetReplicatedQuota LiftReplicatedQuota PutDirectory Remove Delete
      SetVersioning SetBucketLock SetLimitedBucketLock SetRetention SetLegalHold SetLifecycle
      Transition ReplaceSnapshot CreateAccessKey CreateLimitedKey RemoveAccessKey
      CreateSnapshotSet PutSiteJob RemoveSiteJob FenceVolume RemoveVolume AddCopiedFile
      CreateStore LeaseStoreFile AddLane FreezeLog RemoveStoreFile RemoveStore AnnounceBase ConfirmBase
      SetPressure PutGrants AdoptStore AdoptVolume DropSuspendedRows
      """;

  private static final String CLOSED_TO_USERS =
      """
      Delegate CreateSnapshot CreateLockedSnapshot DeleteSnapshot LockSnapshot HoldSnapshot
      ReleaseSnapshot Demote Reinstate SetSchedule ConfigureSchedule Overdraw RestoreSchedule
      MoveVersion HideVersion SettleRestored
      """;

  @Test
  void superuserWithAPath() {
    assertEquals(names(CLOSED_TO_ALL), refused(HOST.withPath("/a")));
  }

  @Test
  void user() {
    assertEquals(names(CLOSED_TO_ALL + CLOSED_TO_USERS), refused(HOST.withUser(7, 7)));
  }

  private static Set<String> names(String list) {
    return new TreeSet<>(List.of(list.strip().split("\\s+")));
  }

  private static Set<String> refused(PeerIdentity peer) {
    StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1", FeatureLevel.LATEST);
    long client = 77;
    w.identify(client, Caller.of(peer), peer.role());
    w.open(client);
    RandomRecords random = new RandomRecords(5);
    Set<String> refused = new TreeSet<>();
    for (Class<?> type : RandomRecords.members(Command.class)) {
      if (type == Command.CloseSession.class || type == Command.Guarded.class) {
        continue;
      }
      for (int i = 0; i < SAMPLES; i++) {
        if (w.client(client, (Command) random.record(type)) instanceof ErrorReply failure
            && failure.detail().contains("this needs credentials without a uid, path or volume")) {
          refused.add(type.getSimpleName());
        }
      }
    }
    return refused;
  }
}
