package dev.ashlar.master.journal;

import dev.ashlar.master.state.Declarations;
import dev.ashlar.master.state.Footprint.JournalWait;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Makes journaled fsyncs visible: a request that would show a file waits until the file's journal
 * has been folded. This needs nothing from the caller, so it also serves read-only clients.
 * Thread-safe; never blocks its caller.
 */
public final class JournalGate {
  private static final int MAX_WAITING = 4_096;

  /** After this wait the client is told to retry. */
  private static final long MAX_WAIT_NS = 1_500_000_000L;

  private static final long POLL_NS = 20_000_000L;

  /** Computes a reply from the current state. May run several times. */
  public interface Query {
    Message run() throws AshlarException;
  }

  private interface Wait<T> {
    T until(long deadlineNs) throws AshlarException;
  }

  /** How a request behaves if a journal is stuck. */
  private enum OnStuck {
    FAIL,
    PROCEED
  }

  private final JournalService journals;
  private final World world;
  private final Semaphore waiting = new Semaphore(MAX_WAITING);

  public JournalGate(JournalService journals, World world) {
    this.journals = journals;
    this.world = world;
  }

  /**
   * Answers a query after the read barrier, including every fsync that returned before this call.
   */
  public CompletableFuture<Message> answer(Message request, Query query) throws AshlarException {
    if (!showsFiles(request) || journals.isReadOnly()) {
      return CompletableFuture.completedFuture(query.run());
    }
    long confirmations = journals.confirmations();
    boolean anyOpen = journals.read(Journals::anyOpen);
    Message first = query.run();
    if ((!anyOpen && confirmations == journals.confirmations())
        || outdated(request, first).isEmpty()) {
      return CompletableFuture.completedFuture(first);
    }
    return park(deadlineNs -> {
      Set<Long> settled = new HashSet<>();
      Message reply = first;
      while (true) { // a name may lead to another file by now
        List<Long> files = outdated(request, reply).stream().filter(settled::add).toList();
        if (files.isEmpty() && !settled.isEmpty()) {
          return reply;
        }
        awaitFolds(openJournals(files), onStuck(request), deadlineNs);
        reply = query.run();
        if (files.isEmpty()
            || reply instanceof MasterReply.Entries
            || reply instanceof ObjectReply.Page) {
          return reply;
        }
      }
    });
  }

  private static boolean showsFiles(Message request) {
    return switch (request) {
      case MasterRequest.Resolve _,
          MasterRequest.Lookup _,
          MasterRequest.GetAttr _,
          MasterRequest.ReadDir _,
          ExtentRequest.OpenExtents _,
          CommittedRequest.LookupExceptOwn _,
          CommittedRequest.ReadDirExceptOwn _,
          ObjectRequest.ResolveObject _,
          ObjectRequest.ListVersions _,
          ObjectRequest.Find _,
          ObjectRequest.ListObjects _ ->
          true;
      // Only readers wait for a fold. The writer and the compactor send no client id.
      case ExtentRequest.GetExtents m -> m.version() == ExtentCommand.LATEST && m.client() != 0;
      default -> false;
    };
  }

  /** Lookups and listings ignore a stuck journal, so a damaged file can be listed and removed. */
  private static OnStuck onStuck(Message request) {
    return switch (request) {
      case MasterRequest.Resolve _,
          MasterRequest.Lookup _,
          MasterRequest.ReadDir _,
          ObjectRequest.ListVersions _,
          ObjectRequest.ListObjects _,
          CommittedRequest _ ->
          OnStuck.PROCEED;
      case ObjectRequest.Find m when m.reader() == 0 -> OnStuck.PROCEED;
      case ObjectRequest.ResolveObject m -> onStuck(m.find());
      default -> OnStuck.FAIL;
    };
  }

  /** The files in a reply that have a journal, or may have had one when the reply was computed. */
  private List<Long> outdated(Message request, Message reply) {
    Stream<Attr> shown =
        switch (reply) {
          case MasterReply.AttrReply m -> Stream.of(m.attr());
          case MasterReply.Resolved m -> Stream.of(m.attr());
          case MasterReply.Entries m -> m.entries().stream().map(MasterReply.Entry::attr);
          case ExtentReply.Extents m -> Optional.ofNullable(m.attr()).stream();

          case ObjectReply.Found m -> Stream.ofNullable(m.object()).map(ObjectReply.Node::attr);
          case ObjectReply.ResolvedObject m ->
              Stream.ofNullable(m.found().object()).map(ObjectReply.Node::attr);
          case ObjectReply.Page m ->
              m.items().stream()
                  .flatMap(item -> Stream.ofNullable(item.node()))
                  .map(ObjectReply.Node::attr);
          default -> Stream.empty();
        };
    return journals.read(t ->
        shown
            .filter(attr -> attr.type() == FileType.FILE)
            .filter(attr ->
                !(request instanceof CommittedRequest m && m.ignoresJournalOf(attr.inode())))
            .filter(attr -> !isCurrent(t, attr))
            .map(Attr::inode)
            .toList());
  }

  private static boolean isCurrent(Tables t, Attr shown) {
    InodeRow file = t.inode(shown.inode());
    return file != null
        && file.attr().version() == shown.version()
        && Journals.openOf(t, shown.inode()) == null;
  }

  private List<JournalRow> openJournals(List<Long> inodes) {
    return journals.read(t -> openJournals(t, inodes));
  }

  private static List<JournalRow> openJournals(Tables t, List<Long> inodes) {
    return inodes.stream()
        .flatMap(inode -> Optional.ofNullable(Journals.openOf(t, inode)).stream())
        .toList();
  }

  /**
   * Completes when a command that reads a file's content or returns its attributes may be proposed.
   */
  public CompletableFuture<Boolean> before(long client, Command command) {
    JournalWait wait = Declarations.footprint(command).journals();
    long inode =
        switch (wait) {
          case JournalWait.File file -> file.inode();
          case JournalWait.OtherWriter file -> file.inode();
          case JournalWait.None _,
              JournalWait.DeletedFiles _,
              JournalWait.Tree _,
              JournalWait.Files _ ->
              0;
        };
    JournalRow journal = inode == 0 ? null : journals.read(t -> Journals.openOf(t, inode));
    boolean locks = wait instanceof JournalWait.OtherWriter;
    if (journal == null || (locks && journals.read(t -> Journals.writer(t, journal) == client))) {
      return CompletableFuture.completedFuture(true);
    }
    return park(deadlineNs -> {
      try {
        awaitFolds(List.of(journal), locks ? OnStuck.PROCEED : OnStuck.FAIL, deadlineNs);
        return true;
      } catch (AshlarException e) {
        // This may repeat a command that was applied, so the answer must not be final.
        // It names no path, because permissions have not been checked yet.
        throw notRecovered(journal);
      }
    });
  }

  /**
   * Delays a reply briefly: after a possible deletion until the file's writer is fenced, and after
   * a blocked snapshot until the journals that block it are folded. Never fails.
   */
  public CompletableFuture<Message> after(Command command, Message reply) {
    return switch (Declarations.footprint(command).journals()) {
      case JournalWait.DeletedFiles _ -> afterFolds(Journals::orphans, reply);
      case JournalWait.Tree tree
          when reply instanceof ErrorReply e && e.code() == ErrorCode.RETRY ->
          afterFolds(t -> SnapshotFence.obstacles(t, tree.directory()).journals(), reply);
      case JournalWait.Files files
          when reply instanceof ErrorReply e && e.code() == ErrorCode.RETRY ->
          afterFolds(t -> openJournals(t, files.inodes()), reply);
      case JournalWait.None _,
          JournalWait.File _,
          JournalWait.OtherWriter _,
          JournalWait.Tree _,
          JournalWait.Files _ ->
          CompletableFuture.completedFuture(reply);
    };
  }

  private CompletableFuture<Message> afterFolds(
      Function<Tables, List<JournalRow>> open, Message reply) {
    if (journals.read(open).isEmpty()) {
      return CompletableFuture.completedFuture(reply);
    }
    return park(
            deadlineNs -> {
              awaitFolds(journals.read(open), OnStuck.PROCEED, deadlineNs);
              return reply;
            })
        .exceptionally(_ -> reply);
  }

  private void awaitFolds(List<JournalRow> open, OnStuck onStuck, long deadlineNs)
      throws AshlarException {
    open.forEach(journals::fold);
    for (JournalRow journal : open) {
      while (journals.isOpen(journal)) {
        Optional<AshlarException> stuck = journals.stuck(journal);
        if (stuck.isPresent()) {
          if (onStuck == OnStuck.FAIL) {
            throw stuck.get();
          }
          break;
        }
        if (world.nanoTime() - deadlineNs > 0) {
          throw notRecovered(journal);
        }
        CompletableFuture<?> attempt = journals.fold(journal);
        var _ =
            DiskCalls.await(world, attempt.isDone() ? new CompletableFuture<>() : attempt, POLL_NS);
      }
    }
  }

  private static AshlarException notRecovered(JournalRow journal) {
    return new AshlarException(
        ErrorCode.RETRY,
        "The journal of inode "
            + journal.inode()
            + " is not recovered yet; see 'ashlar journal list'");
  }

  private <T> CompletableFuture<T> park(Wait<T> wait) {
    if (!waiting.tryAcquire()) {
      return CompletableFuture.failedFuture(
          new AshlarException(ErrorCode.RETRY, "Too many requests are waiting for journals"));
    }
    CompletableFuture<T> result = new CompletableFuture<>();
    world.startLight(
        "master-journal-wait",
        () -> {
          try {
            result.complete(wait.until(world.nanoTime() + MAX_WAIT_NS));
          } catch (AshlarException e) {
            result.completeExceptionally(e);
          } catch (Refusal refusal) {
            result.completeExceptionally(refusal.exception());
          } catch (RuntimeException | VirtualMachineError e) { // for example, the store was closed
            result.completeExceptionally(
                new AshlarException(
                    ErrorCode.RETRY, "The master cannot read its metadata: " + e, e));
          } finally {
            waiting.release();
          }
        });
    return result;
  }
}
