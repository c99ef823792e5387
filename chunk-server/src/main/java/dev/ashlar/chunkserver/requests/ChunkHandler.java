package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.access.TokenVerifier;
import dev.ashlar.chunkserver.disks.DiskSet;
import dev.ashlar.chunkserver.disks.ServedDisk;
import dev.ashlar.chunkserver.rebuild.BlockSalvage;
import dev.ashlar.chunkserver.rebuild.ErasureCodes;
import dev.ashlar.chunkserver.rebuild.PartialSums;
import dev.ashlar.chunkserver.rebuild.Peers;
import dev.ashlar.chunkserver.scheduling.BackgroundWindow;
import dev.ashlar.chunkserver.scheduling.ClientLoad;
import dev.ashlar.chunkserver.scheduling.PerDiskExecutor;
import dev.ashlar.chunkserver.tasks.LocalTaskExecutor;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.internal.storage.JournalReader;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.ArchiveRequest;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ReplicaRequest;
import dev.ashlar.protocol.rpc.PortCheck;
import dev.ashlar.protocol.rpc.RpcHandler;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.PeerIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Passes each RPC request of a chunk server to the class that serves it. Never blocks. Thread-safe.
 */
public final class ChunkHandler implements RpcHandler {
  /** The maximum number of blocks in a reply to ListBlocks. */
  private static final int LIST_LIMIT = 10_000;

  private static final byte[] NO_BYTES = {};

  private volatile LongFunction<AlertReply.Told> told = _ -> AlertReply.Told.NOBODY;
  private final String server;
  private final TokenVerifier gate;
  private final DiskSet disks;
  private final ClientLoad load;
  private final RequestRunner runner;
  private final BlockWrites writes;
  private final BlockReads reads;
  private final PartialSums sums;
  private final LocalTaskExecutor rebuilds;
  private final RpcSender servers;
  private final RpcSender masters;
  private final World world;

  /**
   * @param suspects see {@link BlockReads}
   */
  public ChunkHandler(
      String server,
      TokenVerifier gate,
      DiskSet disks,
      ClientLoad load,
      BackgroundWindow window,
      Consumer<BlockReads.DiskBlock> suspects,
      RpcSender servers,
      RpcSender masters,
      Peers peers,
      LocalTaskExecutor rebuilds,
      World world) {
    this.rebuilds = rebuilds;
    this.server = server;
    this.gate = gate;
    this.disks = disks;
    this.load = load;
    this.servers = servers;
    this.masters = masters;
    this.world = world;
    runner = new RequestRunner(server, disks, load, window, world);
    sums = new PartialSums(peers, ErasureCodes::of, world);
    writes = new BlockWrites(gate, disks, load);
    reads = new BlockReads(gate, disks, load, suspects, servers, world, runner);
  }

  /** Sets the source of the answers to {@link ChunkRequest.GetServerTold}. */
  public void announceTold(LongFunction<AlertReply.Told> source) {
    told = source;
  }

  /**
   * Releases the payload exactly once: when the disk is done with it, or at once if no disk gets
   * it.
   */
  @Override
  public void handle(RpcRequest request) {
    ByteBuf payload = request.payload();
    CompletableFuture<? extends ChunkReply> stored;
    try {
      stored = admit(request, payload);
    } catch (AshlarException e) {
      stored = CompletableFuture.failedFuture(e);
    }
    if (stored != null) {
      Runnable endWait = load.beginWait();
      var answer = untilHung(request.message(), stored.whenComplete((_, _) -> payload.release()));
      runner.finish(request, answer.whenComplete((_, _) -> endWait.run()));
      return;
    }
    byte[] appended =
        request.message() instanceof ArchiveRequest.AppendArchive
                || request.message() instanceof ChunkRequest.RepairBlock
            ? ByteBufUtil.getBytes(payload)
            : NO_BYTES;
    payload.release();
    try {
      dispatch(request, appended);
    } catch (AshlarException e) {
      runner.fail(request, e);
    }
  }

  /**
   * Checks the sender's role, and starts a request that stores its payload. Returns null for any
   * other.
   */
  private @Nullable CompletableFuture<? extends ChunkReply> admit(
      RpcRequest request, ByteBuf payload) throws AshlarException {
    PeerIdentity peer = request.identity();
    if (peer != null) {
      RoleTable.check(peer, request.message());
    }
    if (request.message() instanceof ReplicaRequest r) {
      load.recordRequest();
      return new JournalRequests(gate, disks).start(r, payload);
    }
    return request.message() instanceof ChunkRequest.WriteBlock w ? writes.write(w, payload) : null;
  }

  /** Fails a change as soon as its disk hangs, so that the writer can use another one. */
  private <T> CompletableFuture<T> untilHung(Message change, CompletableFuture<T> result) {
    try {
      return switch (change) {
        case ChunkRequest.WriteBlock w -> disks.inService(w.disk()).hang().untilHung(result);
        case ChunkRequest.SealBlock s -> disks.inService(s.disk()).hang().untilHung(result);
        case ReplicaRequest r -> disks.inService(r.disk()).hang().untilHung(result);
        default -> result;
      };
    } catch (AshlarException e) {
      return result; // it fails too
    }
  }

  private void dispatch(RpcRequest request, byte[] appended) throws AshlarException {
    switch (request.message()) {
      case ChunkRequest.SealBlock s -> runner.finish(request, untilHung(s, writes.seal(s)));
      case ChunkRequest.ReadBlock r -> reads.start(request, r);
      case ChunkRequest.ReadBlocks r -> reads.start(request, r);
      case ChunkRequest.FoldJournal f -> {
        new JournalRequests(gate, disks).checkToken(f.token(), true);
        runner.run(request, PerDiskExecutor.NO_DISK, () -> fold(request, f));
      }
      case ChunkRequest.RepairBlock r ->
          runner.run(request, PerDiskExecutor.NO_DISK, () -> repair(request, r, appended));
      case ChunkRequest.SumBlocks s -> {
        gate.checkReadAll(s.task().token());
        sums.serve(request, s);
      }
      case ManifestRequest m -> runner.lookUp(request, m.disk(), () -> answer(request, m));
      case ArchiveRequest m ->
          runner.lookUp(
              request,
              m.disk(),
              () -> new ArchiveRequests(disks.inService(m.disk())).answer(request, m, appended));
      case ChunkRequest.StatBlock s -> runner.lookUp(request, s.disk(), () -> stat(request, s));
      case ChunkRequest.ListBlocks l -> runner.lookUp(request, l.disk(), () -> list(request, l));
      case ChunkRequest.CallMaster m -> {
        var _ = PortCheck.callMaster(masters, m.address()).thenAccept(request::reply);
      }
      case ChunkRequest.GetServerTold m -> request.reply(told.apply(m.sinceMs()));
      case ChunkRequest.GetServerState _ ->
          runner.run(
              request,
              PerDiskExecutor.NO_DISK,
              () ->
                  request.reply(
                      new ChunkReply.ServerState(server, disks.allReports(), disks.progress())));
      default ->
          request.fail(
              ErrorCode.INVALID,
              "A chunk server does not support " + request.message().getClass().getSimpleName());
    }
  }

  private void repair(RpcRequest request, ChunkRequest.RepairBlock r, byte[] payload)
      throws AshlarException {
    BlockSalvage.Offer offer = BlockSalvage.Offer.of(r, payload);
    request.reply(new ChunkReply.Repaired(rebuilds.salvage(r.group(), r.block(), offer)));
  }

  private void fold(RpcRequest request, ChunkRequest.FoldJournal f) throws AshlarException {
    JournalReader.Block block = new JournalReader(world, servers, f).read();
    if (block.reply().stored()) {
      var sealed = writes.write(block.write(f), Unpooled.wrappedBuffer(block.data()));
      runner.finish(request, sealed.thenApply(_ -> block.reply()));
    } else {
      request.reply(block.reply());
    }
  }

  private void answer(RpcRequest request, ManifestRequest message) throws AshlarException {
    ServedDisk disk = disks.inService(message.disk());
    switch (message) {
      case ManifestRequest.ReadManifest _ ->
          request.reply(new ChunkReply.Manifest(disk.manifest()));
      case ManifestRequest.ReadNotes _ -> request.reply(new ChunkReply.Notes(disk.notes()));
      case ManifestRequest.ReadBackupBlock m -> reads.readBackup(request, m, disk);
    }
  }

  private void stat(RpcRequest request, ChunkRequest.StatBlock s) throws AshlarException {
    BlockWrites.checkKey(s.block());
    gate.checkInspect(s.token(), s.block());
    request.reply(disks.serving(s.disk()).stat(s.block()));
  }

  private void list(RpcRequest request, ChunkRequest.ListBlocks l) throws AshlarException {
    gate.checkReadAll(l.token());
    request.reply(
        JournalRequests.listWithoutRecords(
            disks.serving(l.disk()), l.after(), Math.clamp(l.limit(), 1, LIST_LIMIT)));
  }

  /** See {@link RequestRunner#stop}. */
  public boolean stop() {
    return runner.stop();
  }
}
