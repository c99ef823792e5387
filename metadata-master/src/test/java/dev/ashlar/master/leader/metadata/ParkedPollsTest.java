package dev.ashlar.master.leader.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.lease.ChangeReader;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The replies to 500 watchers while a directory changes every millisecond, on a fake clock. */
class ParkedPollsTest {
  private static final int WATCHERS = 500;
  private static final long MS = 1_000_000;

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, 1), store, RealWorld.INSTANCE, null);
  private final ParkedPolls polls = new ParkedPolls(new ChangeReader(), 0);
  private final List<ParkedPolls.Poll> arrivals = new ArrayList<>();
  private long sequence;
  private long nowNs;
  private int replies;
  private int events;

  @BeforeEach
  void createCluster() throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(7, "mirror-1", 1, new byte[32]), 4));
    submit(new Command.OpenSession("writer"));
    submit(new PosixCommand.OpenClientLease());
  }

  @Test
  void watchersOfTheTreeShareALimitedRateOfReplies() throws AshlarException {
    changeForOneSecond(null);

    assertTrue(replies <= WATCHERS + 250 + 32, replies + " replies");
    assertTrue(events >= WATCHERS * 500, events + " events");
  }

  @Test
  void watchersOfOtherFilesAreAnsweredOnlyAtTheirDeadline() throws AshlarException {
    changeForOneSecond(new long[] {Long.MAX_VALUE});

    assertEquals(WATCHERS, replies);
    assertEquals(0, events);
  }

  @Test
  void watcherWithoutFilesHearsAtOnceOfDirectoryMovesIfItAsks() throws AshlarException {
    long start = metadata.read(ChangeReader::end);
    for (boolean moves : new boolean[] {true, false}) {
      watch(
          new PosixRequest.ReadChanges(
              start, Attr.ROOT, true, 0, 1_000, new long[0], moves, false));
    }
    metadata.inspect(t -> polls.round(t, List.copyOf(arrivals), 0));
    submit(new Command.Mkdir(Attr.ROOT, "old", 0755, 0, 0));
    submit(new Command.Rename(Attr.ROOT, "old", Attr.ROOT, "new", false, false));
    metadata.inspect(t -> polls.round(t, List.of(), MS));
    assertEquals(1, replies);
    assertEquals(2, events);
  }

  private void changeForOneSecond(long[] files) throws AshlarException {
    long start = metadata.read(ChangeReader::end);
    for (int i = 0; i < WATCHERS; i++) {
      watch(new PosixRequest.ReadChanges(start, Attr.ROOT, true, 0, 1_000, files, false, false));
    }
    for (nowNs = 0; nowNs <= 1_000 * MS; nowNs += MS) {
      submit(new Command.Mkdir(Attr.ROOT, "d" + nowNs, 0755, 0, 0));
      List<ParkedPolls.Poll> added = List.copyOf(arrivals);
      arrivals.clear();
      metadata.inspect(t -> polls.round(t, added, nowNs));
    }
  }

  /** Polls again after each reply, as a client does. */
  private void watch(PosixRequest.ReadChanges request) {
    CompletableFuture<MasterReply> reply = new CompletableFuture<>();
    arrivals.add(new ParkedPolls.Poll(request, nowNs + request.waitMs() * MS, reply));
    var _ =
        reply.thenAccept(answer -> {
          PosixReply.ChangePage page = (PosixReply.ChangePage) answer;
          replies++;
          events += page.changes().size();
          watch(request.from(page.next()));
        });
  }

  private void submit(Command command) throws AshlarException {
    metadata.proposeAndWait(new LogCommand.ClientCommand(1, ++sequence, sequence, command, ""));
  }
}
