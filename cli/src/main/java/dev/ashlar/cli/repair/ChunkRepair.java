package dev.ashlar.cli.repair;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.client.internal.damage.ChunkSurvey;
import dev.ashlar.client.internal.damage.SliceState;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Heals the lost slices of chunks. It offers a server only bytes that have the committed checksums,
 * and the server checks them again. The masters then rebuild the chunk's other blocks.
 *
 * <p>Where no disk has a slice's checksum any more, the proof is the checksum root of its block.
 * All lost slices of that block are then needed at once.
 */
final class ChunkRepair implements AutoCloseable {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final Duration TIMEOUT = Duration.ofMinutes(3);

  private final ClusterAdmin admin;
  private final RpcClient servers;
  private boolean doubted;

  /** A block may be busy with its salvage, and a server may restart. */
  private final Retry retry =
      new Retry(
          RealWorld.INSTANCE,
          Duration.ofMinutes(1),
          e -> e.code() == ErrorCode.RETRY || Retry.isOutage(e));

  /** Adds what the good copies have for the slice at an offset of the chunk. */
  @FunctionalInterface
  interface Supply {
    void fill(long chunkOffset, SliceCandidates slice) throws IOException;
  }

  ChunkRepair(AshlarFileSystem fs) {
    admin = fs.admin();
    servers = new RpcClient("repair", Role.CHUNK_SERVER, fs.credentials());
  }

  /** Returns the ranges of the chunk that remain lost. */
  List<Range> repair(LossRequest.Chunk chunk, Supply supply) throws IOException {
    return retry.call(() -> attempt(chunk, supply));
  }

  private List<Range> attempt(LossRequest.Chunk chunk, Supply supply) throws IOException {
    State state = survey(chunk);
    // A healed slice may make another decodable, or leave a single unknown checksum.
    for (int round = 0; round < state.policy().width() && !state.lost.isEmpty(); round++) {
      List<Range> before = state.lost;
      for (int index = 0; index < state.policy().k(); index++) {
        if (state.hasDecodableGaps(index) && !state.lostSlices(index).isEmpty()) {
          send(state, index, new TreeMap<>(), new int[0]); // the root needs their checksums
          state = survey(chunk);
        }
        if (offer(state, index, supply)) {
          state = survey(chunk);
        }
      }
      if (state.lost.equals(before) || state.policy().k() == 1) {
        break;
      }
    }
    report(state);
    return state.lost;
  }

  /** Has the masters learn of the damaged blocks of a chunk. */
  void report(LossRequest.Chunk chunk) throws AshlarException {
    report(survey(chunk));
  }

  private void report(State state) throws AshlarException {
    for (int index = 0; index < state.policy().width(); index++) {
      ChunkSurvey.Block block = state.survey.block(index);
      if (block.isDamaged()) {
        admin.reportBad(block.key(), block.place().disk(), "found by a repair");
      }
    }
  }

  private State survey(LossRequest.Chunk chunk) throws AshlarException {
    var located = admin.losses(new LossRequest.LocateRemains(chunk), LossReply.Located.class);
    ChunkSurvey survey =
        ChunkSurvey.read(
            (server, request) -> servers.call(server, request, TIMEOUT),
            Policy.parse(located.policy()),
            located.place());
    if (!survey.away().isEmpty()) {
      throw new AshlarException(
          ErrorCode.DATA_AWAY,
          "A server that has a part of the data does not answer: see 'ashlar health'");
    }
    return new State(survey, survey.lost(), located.targets());
  }

  /** Returns whether it has offered any slice. */
  private boolean offer(State state, int index, Supply supply) throws IOException {
    ChunkSurvey.Block block = state.bestCopy(index);
    int[] stored = block.checksums();
    int[] crcs = stored != null ? stored.clone() : new int[block.slices()];
    NavigableMap<Integer, byte[]> proven = new TreeMap<>();
    NavigableMap<Integer, byte[]> all = new TreeMap<>();
    Map<Integer, SliceCandidates> options = new HashMap<>();
    for (int slice : state.lostSlices(index)) {
      byte[] damaged = block.rawBytes(slice);
      int length = (int) Math.min(SLICE, block.length() - (long) slice * SLICE);
      SliceCandidates candidates =
          new SliceCandidates(damaged != null ? damaged : new byte[length]);
      supply.fill(state.chunkOffset(index, slice), candidates);
      byte[] match = stored == null ? null : candidates.withChecksum(stored[slice]);
      if (match != null && isOriginal(candidates, match)) {
        proven.put(slice, match);
      }
      byte[] best = match != null ? match : candidates.preferred();
      all.put(slice, best);
      options.put(slice, candidates);
      crcs[slice] = Checksums.crc(ByteBuffer.wrap(best));
    }
    if (!all.isEmpty()
        && Checksums.root(crcs, crcs.length, block.length()) == state.survey.place().roots()[index]
        && all.entrySet().stream()
            .allMatch(s ->
                proven.containsKey(s.getKey())
                    || isOriginal(Objects.requireNonNull(options.get(s.getKey())), s.getValue()))) {
      send(state, index, all, crcs);
      return true;
    }
    if (!proven.isEmpty()) {
      send(state, index, proven, new int[0]);
    }
    return !proven.isEmpty();
  }

  private boolean isOriginal(SliceCandidates candidates, byte[] content) {
    boolean original = candidates.isOriginal(content);
    doubted |= !original;
    return original;
  }

  /** Whether it has refused bytes that had the right checksum. */
  boolean hasDoubted() {
    return doubted;
  }

  private void send(State state, int index, NavigableMap<Integer, byte[]> slices, int[] crcs)
      throws AshlarException {
    int target = state.target(index);
    List<Integer> numbers = List.copyOf(slices.keySet());
    int from = 0;
    do {
      List<Integer> batch =
          numbers.subList(
              from, Math.min(numbers.size(), from + ChunkRequest.RepairBlock.MAX_SLICES));
      var request =
          new ChunkRequest.RepairBlock(
              state.survey.place().group(),
              state.survey.block(target).key(),
              batch.stream().mapToInt(slice -> slice).toArray(),
              crcs);
      byte[][] payload = batch.stream().map(slices::get).toArray(byte[][]::new);
      servers
          .call(state.targets.get(target), request, Unpooled.wrappedBuffer(payload), TIMEOUT)
          .close();
      from += batch.size();
    } while (from < numbers.size());
  }

  @Override
  public void close() {
    servers.close();
  }

  /**
   * @param targets see {@link LossReply.Located}
   */
  private record State(ChunkSurvey survey, List<Range> lost, List<String> targets) {
    Policy policy() {
      return survey.policy();
    }

    long chunkOffset(int index, int slice) {
      long offset = (long) slice * SLICE;
      long cell = policy().cellBytes();
      return offset / cell * policy().stripeBytes() + index * cell + offset % cell;
    }

    /** The slices of a data block that can be neither read nor decoded. */
    List<Integer> lostSlices(int index) {
      return IntStream.range(0, survey.block(index).slices())
          .filter(slice -> isLost(chunkOffset(index, slice)))
          .boxed()
          .toList();
    }

    private boolean isLost(long offset) {
      return lost.stream().anyMatch(r -> r.offset() <= offset && offset < r.offset() + r.length());
    }

    boolean hasDecodableGaps(int index) {
      ChunkSurvey.Block block = bestCopy(index);
      return IntStream.range(0, block.slices())
          .anyMatch(s -> block.state(s) == SliceState.LOST && !isLost(chunkOffset(index, s)));
    }

    /** Each block of a mirror stands for its data block. */
    private IntStream equalBlocks(int index) {
      return policy().k() > 1
          ? IntStream.of(index)
          : IntStream.range(0, policy().width())
              .filter(i -> survey.place().roots()[i] == survey.place().roots()[index]);
    }

    ChunkSurvey.Block bestCopy(int index) {
      return equalBlocks(index)
          .mapToObj(survey::block)
          .filter(block -> block.checksums() != null)
          .findFirst()
          .orElse(survey.block(index));
    }

    int target(int index) throws AshlarException {
      return equalBlocks(index)
          .filter(i -> !targets.get(i).isEmpty())
          .findFirst()
          .orElseThrow(() ->
              new AshlarException(
                  ErrorCode.NO_SPACE,
                  "No disk can take the repaired data. Replace the failed or full disks that 'ashlar health' names"));
    }
  }
}
