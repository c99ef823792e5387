package dev.ashlar.cluster;

import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.Unpooled;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/** Stores an rs-2-2 file like a buggy client: the parity is wrong, but its checksums match. */
final class FaultyWriter implements AutoCloseable {
  private static final Policy POLICY = Policy.parse("rs-2-2");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final RpcClient masters = new RpcClient("faulty-writer", Role.MASTER);
  private final RpcClient servers = new RpcClient("faulty-writer", Role.CHUNK_SERVER);
  private final String master;
  private final Random random;
  private final long client;
  private long sequence;

  FaultyWriter(String master, Random random) throws AshlarException {
    this.master = master;
    this.random = random;
    client = random.nextLong(1, Long.MAX_VALUE);
    submit(new Command.OpenSession("faulty"));
  }

  /** Writes one stripe and returns its blocks as stored. The first two are the data blocks. */
  byte[][] put(String name, int... wrongBlocks) throws AshlarException {
    byte[][] blocks = new byte[POLICY.width()][POLICY.cellBytes()];
    random.nextBytes(blocks[0]);
    random.nextBytes(blocks[1]);
    MemorySegment[] shards =
        Arrays.stream(blocks).map(MemorySegment::ofArray).toArray(MemorySegment[]::new);
    ErasureCode.reedSolomon(2, 2)
        .encode(Arrays.copyOf(shards, 2), Arrays.copyOfRange(shards, 2, 4), POLICY.cellBytes());
    for (int index : wrongBlocks) {
      blocks[index][random.nextInt(POLICY.cellBytes())] ^= 1;
    }
    MasterReply.Opened file =
        (MasterReply.Opened)
            submit(new Command.Stage(Attr.ROOT, 0644, 0, 0, POLICY.toString(), 1, new long[0]));
    ChunkPlace chunk = file.chunks().getFirst();
    int[] roots = new int[blocks.length];
    for (int i = 0; i < blocks.length; i++) {
      roots[i] = write(chunk, i, blocks[i]);
    }
    CommittedChunk written =
        new CommittedChunk(
            0,
            chunk.chunk(),
            chunk.version(),
            POLICY.stripeBytes(),
            chunk.group(),
            chunk.groupEpoch(),
            0b1111,
            0,
            roots);
    submit(
        new CommitFiles(
            file.attr().inode(),
            file.epoch(),
            0,
            List.of(written),
            List.of(
                new CommitFiles.File(
                    new CommitFiles.Leased(
                        file.attr().inode(), file.epoch(), ExtentCommand.LATEST, true),
                    List.of(new ExtentCommand.Edit(0, POLICY.stripeBytes(), 0, 0)),
                    POLICY.stripeBytes(),
                    0,
                    CommitFiles.Name.of(Attr.ROOT, name, false))),
            ExtentCommand.Allocation.NONE));
    return blocks;
  }

  private int write(ChunkPlace chunk, int index, byte[] bytes) throws AshlarException {
    BlockPlace place = chunk.blocks().get(index);
    ChunkRequest write =
        new ChunkRequest.WriteBlock(
            new BlockKey(chunk.chunk(), chunk.version(), index),
            place.disk(),
            chunk.group(),
            chunk.token(),
            0,
            0,
            0,
            Checksums.slices(ByteBuffer.wrap(bytes)),
            true);
    try (RpcReply reply =
        servers.call(place.server(), write, Unpooled.wrappedBuffer(bytes), LIMIT)) {
      return ((ChunkReply.Sealed) reply.message()).root();
    }
  }

  private Message submit(Command command) throws AshlarException {
    try (RpcReply reply =
        masters.call(master, new MasterRequest.Submit(client, ++sequence, 0, command), LIMIT)) {
      return reply.message();
    }
  }

  @Override
  public void close() {
    masters.close();
    servers.close();
  }
}
