package dev.ashlar.master.journal;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The leader's requests to chunk servers. Thread-safe. */
public record DiskCalls(World world, RpcSender sender, ClusterView view, Supplier<Tokens> tokens) {
  private static final Logger LOG = LoggerFactory.getLogger(DiskCalls.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** How long slower disks are awaited once enough others have answered. */
  private static final long STRAGGLER_NS = 1_000_000_000L;

  record Answer<T>(long disk, T reply) {}

  BlockToken tokenFor(long journal) {
    return tokens
        .get()
        .issue(
            journal,
            JournalFormat.VERSION,
            BlockToken.READ | BlockToken.WRITE,
            JournalFormat.FENCE_EPOCH,
            JournalFormat.GROUP);
  }

  /** Returns whether the disk has deleted the journal's records. */
  CompletableFuture<Boolean> deleteJournal(long disk, long journal) {
    var request = new ReplicaRequest.DeleteJournal(disk, tokenFor(journal));
    return send(disk, request, null, ChunkReply.JournalDeleted.class)
        .thenApply(Optional::isPresent);
  }

  /** The result is empty after any failure. */
  <T> CompletableFuture<Optional<Answer<T>>> send(
      long disk, ChunkRequest request, byte @Nullable [] payload, Class<T> expected) {
    String address = view.disk(disk).address();
    if (address.isEmpty()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return sender
        .send(address, request, payload == null ? null : Unpooled.wrappedBuffer(payload), TIMEOUT)
        .handle((reply, failure) -> {
          if (failure != null) {
            LOG.debug(
                "{} failed on {}: {}",
                request.getClass().getSimpleName(),
                address,
                failure.getMessage());
            return Optional.empty();
          }
          try (reply) {
            return Optional.of(reply.message())
                .filter(expected::isInstance)
                .map(m -> new Answer<>(disk, expected.cast(m)));
          }
        });
  }

  /** The successful answers, once all calls have ended or shortly after there are enough. */
  <T> List<Answer<T>> gather(
      List<CompletableFuture<Optional<Answer<T>>>> calls, Predicate<List<Answer<T>>> enough)
      throws AshlarException {
    CompletableFuture<?> all = CompletableFuture.allOf(calls.toArray(CompletableFuture<?>[]::new));
    long startNs = world.nanoTime();
    while (true) {
      boolean ended = await(world, all, STRAGGLER_NS);
      List<Answer<T>> answers =
          calls.stream().flatMap(call -> call.getNow(Optional.empty()).stream()).toList();
      if (ended
          || enough.test(answers)
          || world.nanoTime() - startNs > TIMEOUT.plus(RpcSender.GRACE).toNanos()) {
        return answers;
      }
    }
  }

  /** Returns whether the future ended in time. */
  static boolean await(World world, CompletableFuture<?> future, long ns) throws AshlarException {
    try {
      var _ = world.await(future, ns);
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (ExecutionException e) {
      throw Metadata.toClientError(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.RETRY, "This master is stopping", e);
    }
  }
}
