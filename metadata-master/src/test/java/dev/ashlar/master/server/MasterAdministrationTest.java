package dev.ashlar.master.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Membership commands of administrators, against a fake member list. */
final class MasterAdministrationTest {
  private final MemoryStore store = new MemoryStore();
  private final List<String> members = new ArrayList<>(List.of("m1", "m2", "m3"));
  private final Metadata metadata =
      new Metadata(
          new LocalReplicator(store, 1) {
            @Override
            public List<Member> members() {
              return members.stream().map(m -> new Member(m, m + ":1")).toList();
            }

            @Override
            public void add(Member member) {
              members.add(member.name());
            }

            @Override
            public void remove(String member) {
              members.remove(member);
            }
          },
          store,
          RealWorld.INSTANCE,
          null);
  private final MasterAdministration administration =
      new MasterAdministration(
          MasterConfig.of("m1", Path.of("dir"), "c:1", "r:1", List.of()),
          metadata,
          (address, _) ->
              new Introduced(
                  "m4",
                  44,
                  true,
                  "group",
                  0,
                  List.of(),
                  "",
                  FeatureLevel.LATEST,
                  0,
                  false,
                  false,
                  null,
                  "",
                  ""));

  private Roster.@Nullable MasterRow row(String name) {
    return metadata.read(t -> Roster.find(t, name));
  }

  /** The leader may never have heard from the lost master. */
  @Test
  void lostMasterWithoutARecordedIncarnationIsReplaced() throws Exception {
    administration.run(new AdminRequest.ReplaceMaster("m3", "m4", "h:4", "c:4"));
    assertEquals(List.of("m1", "m2", "m4"), members);
    Roster.MasterRow gone = row("m3");
    assertTrue(gone != null && gone.retired());
    administration.run(new AdminRequest.ReplaceMaster("m3", "m4", "h:4", "c:4"));
  }

  /** Only the new leader can add the action to the history. */
  @Test
  void transferIsAnsweredByTheNewLeader() throws AshlarException {
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () -> administration.run(new AdminRequest.TransferLeadership("m2")));
    assertEquals(ErrorCode.NOT_LEADER, e.code());
    administration.run(new AdminRequest.TransferLeadership("m1"));
  }

  @Test
  void unknownMasterCannotBeRemoved() {
    AshlarException e =
        assertThrows(
            AshlarException.class, () -> administration.run(new AdminRequest.RemoveMaster("m5")));
    assertEquals(ErrorCode.NOT_FOUND, e.code());
  }

  @Test
  void anAddressWithoutAPortIsRefusedBeforeAnythingIsDone() {
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () -> administration.run(new AdminRequest.AddMaster("m4", "10.0.0.4", "c:4")));
    assertEquals(ErrorCode.INVALID, e.code());
    assertEquals(null, row("m4"));
  }
}
