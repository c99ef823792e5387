package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.SecurityReply.SeenCredential;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.math.BigInteger;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CredentialRegisterTest {
  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(
          new LocalReplicator(store, 1) {
            @Override
            public CompletableFuture<byte[]> propose(byte[] command) {
              proposals++;
              return super.propose(command);
            }
          },
          store,
          RealWorld.INSTANCE,
          null);
  private long proposals;

  private CredentialRegister start(int level) throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), level));
    return new CredentialRegister(metadata);
  }

  private List<String> namesAfterFailover() {
    return new CredentialRegister(metadata)
        .list().entries().stream().map(SeenCredential::name).toList();
  }

  @Test
  void newNameOutlivesTheTermAndDisplacesTheOneSeenLongestAgo() throws AshlarException {
    CredentialRegister register = start(FeatureLevel.LATEST);
    List<SeenCredential> old =
        IntStream.range(0, CredentialRegister.MAX_NAMES)
            .mapToObj(i -> new SeenCredential("n" + i, "client", "", 0, 0, i == 7 ? 1 : 2))
            .toList();
    metadata.proposeAndWait(new AccessCommand.NoteCredentials(old, List.of()));
    register.note(PeerIdentity.of("new", IdentityRole.CLIENT));
    register.run();
    List<String> names = namesAfterFailover();
    assertEquals(CredentialRegister.MAX_NAMES, names.size());
    assertTrue(names.contains("new") && !names.contains("n7"));

    long before = proposals;
    register.note(PeerIdentity.of("new", IdentityRole.CLIENT));
    register.run();
    assertEquals(before, proposals);
  }

  private static PeerIdentity issuedAt(long ms) {
    Instant issued = Instant.ofEpochMilli(ms);
    return new PeerIdentity(
        "n", IdentityRole.CLIENT, null, null, null, null, false, BigInteger.ONE, issued, issued);
  }

  @Test
  void olderCertificateDoesNotHideANewerOneAfterAFailover() throws AshlarException {
    CredentialRegister register = start(FeatureLevel.LATEST);
    for (long issuedMs : List.of(2, 1)) {
      register.note(issuedAt(issuedMs));
      assertEquals(2, register.list().entries().getFirst().issuedMs());
      register.run();
      register = new CredentialRegister(metadata);
    }
    assertEquals(2, register.list().entries().getFirst().issuedMs());
  }
}
