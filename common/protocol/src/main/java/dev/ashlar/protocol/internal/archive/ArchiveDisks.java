package dev.ashlar.protocol.internal.archive;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ArchiveRequest;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests about the archive to chunk servers. Thread-safe.
 *
 * @param addresses those of the disks' servers
 */
public record ArchiveDisks(World world, RpcSender sender, LongFunction<String> addresses) {
  private static final Duration LIST_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** Receives the error of a disk. */
  public interface Failures {
    void accept(long disk, AshlarException failure);
  }

  /** Lists the disks at the same time. The result has those that have answered. */
  public Map<Long, ChunkReply.ArchiveFiles> list(Collection<Long> disks, Failures failures) {
    return list(disks, LIST_TIMEOUT, failures);
  }

  public Map<Long, ChunkReply.ArchiveFiles> list(
      Collection<Long> disks, Duration timeout, Failures failures) {
    Map<Long, ChunkReply.ArchiveFiles> listings = new TreeMap<>();
    sendToAll(disks, ArchiveRequest.ListArchive::new, null, timeout, failures)
        .forEach((disk, reply) -> listings.put(disk, (ChunkReply.ArchiveFiles) reply));
    return listings;
  }

  /** Returns whether every disk has stored the bytes durably. */
  public boolean append(
      List<Long> disks,
      long cluster,
      ArchiveFile file,
      long offset,
      byte[] bytes,
      Duration timeout,
      Failures failures) {
    int at = 0;
    do {
      long position = offset + at;
      ByteBuffer piece =
          ByteBuffer.wrap(bytes, at, Math.min(ArchiveRequest.MAX_BYTES, bytes.length - at));
      at += piece.remaining();
      if (sendToAll(
                  disks,
                  disk -> new ArchiveRequest.AppendArchive(disk, cluster, file.name(), position),
                  piece,
                  timeout,
                  failures)
              .size()
          < disks.size()) {
        return false;
      }
    } while (at < bytes.length);
    return true;
  }

  /** Does not wait. A file that remains is in the next listing. */
  public void delete(long disk, long cluster, List<ArchiveFile> files) {
    List<String> names = files.stream().map(ArchiveFile::name).toList();
    RpcSender.discard(
        sender.send(
            addresses.apply(disk),
            new ArchiveRequest.DeleteArchive(disk, cluster, names),
            null,
            TIMEOUT));
  }

  /** Reads a copy to its present end. */
  byte[] read(long disk, ArchiveFile file) throws AshlarException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    while (true) {
      var request =
          new ArchiveRequest.ReadArchive(disk, file.name(), out.size(), ArchiveRequest.MAX_BYTES);
      try (RpcReply reply = sender.call(world, addresses.apply(disk), request, TIMEOUT)) {
        byte[] piece = ByteBufUtil.getBytes(reply.payload());
        out.writeBytes(piece);
        if (piece.length < ArchiveRequest.MAX_BYTES) {
          return out.toByteArray();
        }
      }
    }
  }

  private Map<Long, Message> sendToAll(
      Collection<Long> disks,
      LongFunction<ArchiveRequest> requests,
      @Nullable ByteBuffer payload,
      Duration timeout,
      Failures failures) {
    Map<Long, CompletableFuture<RpcReply>> calls = new TreeMap<>();
    for (long disk : disks) {
      ByteBuf bytes = payload == null ? null : Unpooled.wrappedBuffer(payload.duplicate());
      calls.put(disk, sender.send(addresses.apply(disk), requests.apply(disk), bytes, timeout));
    }
    Map<Long, Message> replies = new TreeMap<>();
    calls.forEach((disk, call) -> {
      try (RpcReply reply = RpcSender.await(world, call, requests.apply(disk), timeout)) {
        replies.put(disk, reply.message());
      } catch (AshlarException e) {
        failures.accept(disk, e);
      }
    });
    return replies;
  }
}
