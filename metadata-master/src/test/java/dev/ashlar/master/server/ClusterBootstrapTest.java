package dev.ashlar.master.server;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MasterRequest.Introduce;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Which masters become voters. Masters are plain identities here, and RPCs are method calls. */
final class ClusterBootstrapTest {
  private static final List<Peer> THREE =
      List.of(
          new Peer("m1", "h1:1", "h1:2"),
          new Peer("m2", "h2:1", "h2:2"),
          new Peer("m3", "h3:1", "h3:2"));

  private final Map<String, MasterIdentity> masters = new HashMap<>();
  private final Set<String> silent = new TreeSet<>();

  private void fresh(String name, long incarnation) {
    masters.put(name, new MasterIdentity(name, incarnation, "", List.of(), false, false));
  }

  private MasterConfig config(String name) {
    return MasterConfig.of(name, Path.of("dir-of-" + name), "c:" + name, "r:" + name, THREE);
  }

  private MasterIdentity attempt(String name, MasterConfig config) throws AshlarException {
    MasterIdentity me = masters.get(name);
    if (me == null) {
      throw new IllegalArgumentException(name);
    }
    ClusterBootstrap f =
        new ClusterBootstrap(
            config,
            peer -> {
              MasterIdentity asked = masters.get(peer.name());
              if (asked == null || silent.contains(peer.name())) {
                throw new AshlarException(ErrorCode.UNAVAILABLE, "nobody there");
              }
              return answer(asked, new Introduce(name, me.incarnation()));
            },
            (_, _) -> {});
    MasterIdentity now = f.attempt(me);
    masters.put(name, now);
    return now;
  }

  private static Introduced answer(MasterIdentity asked, Introduce by) {
    return new IdentityService(asked, "", false, () -> false).answer(by, null);
  }

  private MasterIdentity attempt(String name) throws AshlarException {
    return attempt(name, config(name));
  }

  private void formAll() throws AshlarException {
    fresh("m1", 11);
    fresh("m2", 22);
    fresh("m3", 33);
    for (String m : List.of("m1", "m2", "m3")) {
      attempt(m);
    }
  }

  @Test
  void threeNewMastersFormOneGroup() throws Exception {
    formAll();
    assertEquals(1, masters.values().stream().map(MasterIdentity::group).distinct().count());
    assertTrue(masters.values().stream().allMatch(MasterIdentity::formed));
    assertEquals(
        List.of("m1", "m2", "m3"),
        attempt("m2").founders().stream().map(MasterIdentity.Founder::name).toList());
  }

  /** Otherwise, the leader might not know a lost master, which then could not be replaced. */
  @Test
  void everyFounderKnowsAllOthers() throws Exception {
    formAll();
    for (MasterIdentity each : masters.values()) {
      assertEquals(
          List.of(11L, 22L, 33L),
          each.founders().stream().map(MasterIdentity.Founder::incarnation).toList());
    }
  }

  @Test
  void bootstrapWaitsForASilentPeer() throws Exception {
    fresh("m1", 11);
    fresh("m2", 22);
    assertFalse(attempt("m1").formed());
    fresh("m3", 33);
    assertTrue(attempt("m1").formed());
  }

  @Test
  void lateFounderFindsItsCluster() throws Exception {
    fresh("m1", 11);
    fresh("m2", 22);
    fresh("m3", 33);
    String group = attempt("m1").group();
    silent.add("m2");
    assertEquals(group, attempt("m3").group());
  }

  @Test
  void wipedMasterIsRefusedByAnyPeer() throws Exception {
    for (String alive : List.of("m2", "m3")) {
      masters.clear();
      silent.clear();
      formAll();
      fresh("m1", 99);
      silent.addAll(Set.of("m2", "m3"));
      assertFalse(attempt("m1").formed(), "While nobody answers it has no vote");
      silent.remove(alive);
      AshlarException e = assertThrows(AshlarException.class, () -> attempt("m1"));
      assertTrue(String.valueOf(e.getMessage()).contains("m1"), e.getMessage());
    }
  }

  @Test
  void masterWipedDuringBootstrapIsRefused() throws Exception {
    fresh("m1", 11);
    fresh("m2", 22);
    fresh("m3", 33);
    attempt("m1");
    fresh("m3", 44);
    attempt("m2");
    assertThrows(AshlarException.class, () -> attempt("m3"));
  }

  @Test
  void unknownMasterIsToldToJoin() throws Exception {
    formAll();
    fresh("m4", 44);
    AshlarException e = assertThrows(AshlarException.class, () -> attempt("m4"));
    assertTrue(String.valueOf(e.getMessage()).contains("--join"), e.getMessage());
    assertTrue(attempt("m4", with(config("m4"), "join", true)).formed());
    assertEquals(List.of(), attempt("m4", with(config("m4"), "join", true)).founders());
  }

  @Test
  void aJoinerMayNotTakeAUsedName() throws Exception {
    formAll();
    fresh("m1", 77);
    silent.add("m2");
    assertThrows(AshlarException.class, () -> attempt("m1", with(config("m1"), "join", true)));
  }

  @Test
  void wrongMasterAtAnAddressIsReported() throws Exception {
    fresh("m1", 11);
    fresh("m3", 33);
    masters.put("m2", new MasterIdentity("mX", 5, "", List.of(), false, false));
    AshlarException e = assertThrows(AshlarException.class, () -> attempt("m1"));
    assertTrue(String.valueOf(e.getMessage()).contains("mX"), e.getMessage());
  }
}
