package dev.ashlar.protocol.internal.storage;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkReply.JournalFolded;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ChunkRequest.FoldJournal;
import dev.ashlar.protocol.message.ChunkRequest.FoldJournal.Position;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBufUtil;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the records that a {@link FoldJournal} names, and joins their data into one block. A block
 * has whole records, and exists only if all of them were readable. So every server that gets the
 * request stores the same bytes or none, unless a faulty writer has given the replicas different
 * records.
 */
public final class JournalReader {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Reads in flight. */
  private static final int WINDOW = 32;

  /** The length of one read, in whole slices. Only records on SSDs need several. */
  private static final int PIECE_BYTES = JournalFormat.MAX_RECORD_BYTES;

  /**
   * The encoded records of one block. Their data fits into one request, and any one record fits.
   */
  private static final int BLOCK_BYTES = JournalFormat.MAX_SSD_RECORD_BYTES;

  /** The content of a block, and the reply for the leader once it is stored. */
  public record Block(JournalFolded reply, byte[] data, int[] crcs) {
    /** The write of the copy that a request names. Its payload is the data. */
    public ChunkRequest.WriteBlock write(FoldJournal request) {
      ChunkPlace chunk = request.chunk();
      BlockKey block = new BlockKey(chunk.chunk(), chunk.version(), request.index());
      long disk = chunk.blocks().get(request.index()).disk();
      return new ChunkRequest.WriteBlock(
          block, disk, chunk.group(), chunk.token(), 0, 0, 0, crcs, true);
    }
  }

  /** Bytes of a record that match their checksums. */
  private record Piece(long recordBytes, byte[] bytes) {
    static final Piece UNREADABLE = new Piece(0, new byte[0]);
  }

  private final World world;
  private final RpcSender sender;
  private final FoldJournal request;

  /** The first one is being read. */
  private final List<BlockPlace> replicas;

  /** The first pieces of the next records. */
  private final Deque<CompletableFuture<Piece>> heads = new ArrayDeque<>();

  private final ByteArrayOutputStream data = new ByteArrayOutputStream();
  private final List<Edit> edits = new ArrayList<>();
  private Position position;
  private long size;
  private long modifiedNs;

  public JournalReader(World world, RpcSender sender, FoldJournal request) {
    this.world = world;
    this.sender = sender;
    this.request = request;
    position = request.start();
    replicas = new ArrayList<>(request.replicas());
    Collections.rotate(replicas, -request.index()); // each copy starts with another replica
  }

  /** Blocks until the records are read. */
  public Block read() throws AshlarException {
    long expectedBytes = JournalFormat.maxRecordBytes(request.ssd());
    for (int failures = 0; position.records() < request.last(); ) {
      if (failures == replicas.size()) {
        return nothing();
      }
      long room = BLOCK_BYTES - (position.bytes() - request.start().bytes());
      readAhead(Math.clamp(room / expectedBytes, 1, WINDOW));
      Piece head = await(heads.remove());
      if (position.bytes() + head.recordBytes > JournalFormat.maxBytes(request.ssd())) {
        return nothing(); // only a faulty writer produces this
      }
      if (head.recordBytes > room) {
        break;
      }
      byte[] record = complete(head);
      if (record == null) {
        failures++;
        heads.clear();
        Collections.rotate(replicas, 1);
      } else if (add(record)) {
        failures = 0;
        expectedBytes = record.length;
      } else {
        return nothing();
      }
    }
    byte[] bytes = data.toByteArray();
    int[] crcs = Checksums.slices(ByteBuffer.wrap(bytes));
    int root = Checksums.root(crcs, crcs.length, bytes.length);
    return new Block(
        new JournalFolded(position, edits, size, modifiedNs, bytes.length, root), bytes, crcs);
  }

  private Block nothing() {
    return new Block(new JournalFolded(position, List.of(), 0, 0, 0, 0), new byte[0], new int[0]);
  }

  private void readAhead(int records) {
    while (heads.size() < Math.min(records, request.last() - position.records())) {
      heads.add(readPiece(position.records() + heads.size() + 1, 0));
    }
  }

  /** Reads the rest of the next record. Returns null if any piece is missing or corrupt. */
  private byte @Nullable [] complete(Piece head) throws AshlarException {
    var rest =
        IntStream.range(1, Math.ceilDiv((int) head.recordBytes, PIECE_BYTES))
            .mapToObj(piece -> readPiece(position.records() + 1, piece * PIECE_BYTES))
            .toList();
    ByteArrayOutputStream record = new ByteArrayOutputStream((int) head.recordBytes);
    record.writeBytes(head.bytes);
    for (CompletableFuture<Piece> piece : rest) {
      record.writeBytes(await(piece).bytes);
    }
    return record.size() > 0 && record.size() == head.recordBytes ? record.toByteArray() : null;
  }

  private CompletableFuture<Piece> readPiece(int record, int offset) {
    BlockPlace replica = replicas.getFirst();
    BlockKey block = JournalFormat.block(request.token().chunk(), record);
    var read =
        new ChunkRequest.ReadBlock(block, replica.disk(), request.token(), offset, PIECE_BYTES);
    return sender.send(replica.server(), read, null, TIMEOUT).thenApply(JournalReader::verified);
  }

  private static Piece verified(RpcReply reply) {
    try (reply) {
      byte[] bytes = ByteBufUtil.getBytes(reply.payload());
      return reply.message() instanceof BlockData read
              && read.blockLength() <= JournalFormat.MAX_SSD_RECORD_BYTES
              && Arrays.equals(read.crcs(), Checksums.slices(ByteBuffer.wrap(bytes)))
          ? new Piece(read.blockLength(), bytes)
          : Piece.UNREADABLE;
    }
  }

  private Piece await(CompletableFuture<Piece> read) throws AshlarException {
    try {
      return world.await(read, TIMEOUT.plus(RpcSender.GRACE).toNanos());
    } catch (ExecutionException | TimeoutException e) {
      return Piece.UNREADABLE;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.RETRY, "This server is stopping", e);
    }
  }

  /** Appends the next record. Returns false for one that only a faulty writer produces. */
  private boolean add(byte[] record) {
    JournalFormat.Entry entry = decode(record);
    if (entry == null || position.ranges() + entry.writes().size() > JournalFormat.MAX_RANGES) {
      return false;
    }
    for (JournalFormat.Write write : entry.writes()) {
      boolean continues =
          !edits.isEmpty() && edits.getLast().offset() + edits.getLast().length() == write.offset();
      Edit start =
          continues
              ? edits.removeLast()
              : new Edit(write.offset(), 0, request.chunk().index(), data.size());
      edits.add(
          new Edit(
              start.offset(),
              start.length() + write.bytes().length,
              start.slot(),
              start.chunkOffset()));
      data.writeBytes(write.bytes());
    }
    size = entry.size();
    modifiedNs = entry.modifiedNs();
    position =
        new Position(
            position.records() + 1,
            position.bytes() + record.length,
            position.ranges() + entry.writes().size());
    return true;
  }

  private static JournalFormat.@Nullable Entry decode(byte[] record) {
    try {
      JournalFormat.Entry entry = RecordCodec.decode(JournalFormat.Entry.class, record);
      boolean valid =
          entry.size() > 0
              && !entry.writes().isEmpty()
              && entry.writes().stream()
                  .allMatch(w ->
                      w.bytes().length > 0
                          && w.offset() >= 0
                          && w.offset() <= entry.size() - w.bytes().length);
      return valid ? entry : null;
    } catch (DecodeException e) {
      return null;
    }
  }
}
