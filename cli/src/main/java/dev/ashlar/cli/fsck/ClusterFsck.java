package dev.ashlar.cli.fsck;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * {@link FsckCluster} of a real cluster. Borrows the file system; owns its connections to chunk
 * servers.
 */
public final class ClusterFsck implements FsckCluster, AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final long TOKEN_RENEWAL_MS = 60_000;

  private final AshlarFileSystem fs;
  private final RpcClient servers;
  private final StripeVerifier verifier = new StripeVerifier(this::read, this::reportDamage);
  private final ObjectNames objects;

  /**
   * The servers that a survey could not reach. Waiting for them with each chunk would take days.
   */
  private final Set<String> silent = ConcurrentHashMap.newKeySet();

  private @Nullable BlockToken token;

  public ClusterFsck(AshlarFileSystem fs) {
    this.fs = fs;
    objects = new ObjectNames(fs);
    servers = new RpcClient("fsck", Role.CHUNK_SERVER, fs.credentials());
  }

  /** Returns a read token, renewing it shortly before it expires. */
  private synchronized BlockToken token() throws AshlarException {
    BlockToken t = token;
    if (t == null || t.expiresMs() - System.currentTimeMillis() < TOKEN_RENEWAL_MS) {
      t = fs.admin().readAllToken();
      token = t;
    }
    return t;
  }

  @Override
  public List<JournalReply.JournalInfo> journals() throws AshlarException {
    return fs.admin().journals();
  }

  /** Prefers the token for all chunks, whose reads bypass the page cache and yield to clients. */
  private BlockToken tokenFor(BlockToken ofChunk) throws AshlarException {
    BlockToken all = token();
    return all.rights() == BlockToken.READ ? all : ofChunk;
  }

  private RpcReply read(ChunkPlace chunk, int index, long offset, int length)
      throws AshlarException {
    BlockPlace place = chunk.blocks().get(index);
    BlockKey key = new BlockKey(chunk.chunk(), chunk.version(), index);
    return servers.call(
        place.server(),
        new ChunkRequest.ReadBlock(key, place.disk(), tokenFor(chunk.token()), offset, length),
        TIMEOUT);
  }

  /** Otherwise the block would stay damaged until a client or the scrub reads it. */
  private void reportDamage(ChunkPlace chunk, int index) {
    try {
      reportBad(
          new BlockKey(chunk.chunk(), chunk.version(), index), chunk.blocks().get(index).disk());
    } catch (AshlarException _) {
      // The report of fsck names the block in any case.
    }
  }

  @Override
  public ChunkSurvey survey(Policy policy, ChunkPlace chunk, long suspects) throws AshlarException {
    return ChunkSurvey.read(this::callForSurvey, policy, chunk, suspects);
  }

  private RpcReply callForSurvey(String server, ChunkRequest request) throws AshlarException {
    if (silent.contains(server)) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, server + " does not answer");
    }
    ChunkRequest sent =
        request instanceof ChunkRequest.ReadBlock r
            ? new ChunkRequest.ReadBlock(
                r.block(), r.disk(), tokenFor(r.token()), r.offset(), r.length())
            : request;
    try {
      return servers.call(server, sent, TIMEOUT);
    } catch (AshlarException e) {
      // A read may time out at a bad sector, while its server works.
      if (e.code() == ErrorCode.UNAVAILABLE
          || (e.code() == ErrorCode.TIMEOUT && request instanceof ChunkRequest.StatBlock)) {
        silent.add(server);
      }
      throw e;
    }
  }

  @Override
  public ExtentReply.Extents extents(ExtentRequest.GetExtents request) throws AshlarException {
    return fs.internal().extents(request);
  }

  @Override
  public List<TreeReply.Snapshot> snapshots() throws AshlarException {
    return fs.snapshots().listWithSafetySnapshots(0);
  }

  @Override
  public Map<Long, TreeReply.Located> locate(long directory, long[] inodes) throws AshlarException {
    return fs.snapshots().locate(directory, inodes);
  }

  @Override
  public DamagedFile.@Nullable S3Version objectAt(String path) throws AshlarException {
    return objects.of(path);
  }

  private <T> T query(String server, ChunkRequest request, Class<T> type) throws AshlarException {
    try (RpcReply reply = servers.call(server, request, TIMEOUT)) {
      if (type.isInstance(reply.message())) {
        return type.cast(reply.message());
      }
      throw new AshlarException(
          ErrorCode.INTERNAL,
          "A chunk server answered with "
              + reply.message().getClass().getSimpleName()
              + " instead of "
              + type.getSimpleName());
    }
  }

  @Override
  public void visitAcceptedLosses(LongConsumer visitor) throws AshlarException {
    List<LossRequest.Chunk> page = List.of(new LossRequest.Chunk(0, 0));
    while (!page.isEmpty()) {
      page =
          fs.admin()
              .losses(new LossRequest.ListAccepted(page.getLast()), LossReply.Chunks.class)
              .chunks();
      page.forEach(chunk -> visitor.accept(chunk.id()));
    }
  }

  @Override
  public void reportBad(BlockKey block, long disk) throws AshlarException {
    fs.admin().reportBad(block, disk, "found by fsck");
  }

  @Override
  public ClusterStatus status() throws AshlarException {
    return fs.admin().status();
  }

  @Override
  public ContentPage scanContent(ScanContent request) throws AshlarException {
    return fs.admin().scanContent(request);
  }

  @Override
  public @Nullable ChunkPlace inspect(long group, long chunk) throws AshlarException {
    return Calls.orNull(() -> fs.admin().inspectChunk(group, chunk).place(), ErrorCode.NOT_FOUND);
  }

  @Override
  public ChunkReply.Blocks listBlocks(String server, long disk, BlockKey after, int limit)
      throws AshlarException {
    return query(
        server, new ChunkRequest.ListBlocks(disk, token(), after, limit), ChunkReply.Blocks.class);
  }

  @Override
  public ChunkReply.BlockInfo statBlock(String server, long disk, BlockKey block)
      throws AshlarException {
    return query(
        server, new ChunkRequest.StatBlock(block, disk, token()), ChunkReply.BlockInfo.class);
  }

  @Override
  public List<BlockFate> fates(long disk, List<BlockEntry> blocks) throws AshlarException {
    return fs.admin().explainBlocks(disk, List.copyOf(blocks));
  }

  @Override
  public void pause(Duration time) throws AshlarException {
    try {
      Thread.sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.UNAVAILABLE, "Interrupted while rechecking blocks", e);
    }
  }

  @Override
  public List<String> verify(String policy, ChunkPlace chunk) throws AshlarException {
    return verifier.verify(policy, chunk);
  }

  @Override
  public void close() {
    servers.close();
  }
}
