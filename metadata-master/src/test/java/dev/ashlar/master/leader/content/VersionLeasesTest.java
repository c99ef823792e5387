package dev.ashlar.master.leader.content;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The clock advances only in a sleep, and the test runs the background tasks itself. */
final class VersionLeasesTest {
  private static final long TERM_NS = ExtentRequest.LeaseVersion.TERM.toNanos();

  private final Queue<Runnable> tasks = new ArrayDeque<>();
  private long nowNs;

  @Test
  void writerWaitsForTheLeasesOfThisLeaderAndOfTheLastOne() throws AshlarException {
    MemoryStore store = new MemoryStore();
    Metadata metadata = new Metadata(new LocalReplicator(store, 1), store, world(), null);
    metadata.proposeAndWait(new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]));
    Attr file = metadata.read(t -> new NamespaceQueries(t).attr(Attr.ROOT));
    Message opened = new MasterReply.Opened(file, 1, List.of());

    VersionLeases leases = new VersionLeases(metadata);
    assertWaitsForATerm(leases.after(opened));
    assertTrue(leases.after(opened).isDone());
    assertEquals(file.version(), leases.grant(file.inode()).version());
    assertWaitsForATerm(leases.after(opened));
  }

  private void assertWaitsForATerm(CompletableFuture<Message> reply) {
    long startNs = nowNs;
    assertFalse(reply.isDone());
    tasks.remove().run();
    assertTrue(reply.isDone() && nowNs - startNs > TERM_NS);
  }

  private World world() {
    InvocationHandler handler =
        (_, method, args) ->
            switch (method.getName()) {
              case "nanoTime" -> nowNs;
              case "sleep" -> nowNs += (long) args[0];
              case "startLight" -> tasks.add((Runnable) args[1]);
              default -> method.invoke(RealWorld.INSTANCE, args);
            };
    return (World)
        Proxy.newProxyInstance(World.class.getClassLoader(), new Class<?>[] {World.class}, handler);
  }
}
