package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.volume.files.LogExtents;
import dev.ashlar.volume.files.VolumeDirectory;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Collects the blocks of volumes that a client can get by any means. The client knows what an admin
 * knows: the ids of all files, also in snapshots of directories, and of their chunks.
 */
final class BlockHunt {
  private static final int BLOCK = StoreFixture.BLOCK;
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final ErrorCode[] REFUSALS = {
    ErrorCode.PERMISSION, ErrorCode.NOT_FOUND, ErrorCode.VERSION_GONE
  };

  /** A block that {@link StoreFixture#write} has written. */
  record Block(int tag, int address) {}

  private final AshlarFileSystem admin;
  private final AshlarFileSystem client;
  private final long directory;
  private final Set<Block> found = new HashSet<>();

  /** Each distinct token that the client has got, by its signature. */
  private final Map<String, ExtentReply.Chunk> tokens = new HashMap<>();

  BlockHunt(AshlarFileSystem admin, AshlarFileSystem client) throws AshlarException {
    this.admin = admin;
    this.client = client;
    directory = admin.resolve(VolumeFiles.DIRECTORY).attr().inode();
  }

  static Set<Block> blocksOf(int[]... states) {
    return Stream.of(states)
        .flatMap(tags -> IntStream.range(0, tags.length).mapToObj(i -> new Block(tags[i], i)))
        .collect(Collectors.toSet());
  }

  /** Only reads the files. */
  Set<Block> inFiles() throws AshlarException {
    for (Attr file : files()) {
      var _ = Calls.attempt(() -> read(file), REFUSALS);
    }
    return found;
  }

  /**
   * Also clones the files, and uses the tokens for all their versions and chunks at the servers.
   */
  Set<Block> everything() throws AshlarException {
    var _ = inFiles();
    for (Attr file : files()) {
      var _ = Calls.attempt(() -> cloneAndRead(file), REFUSALS);
      var _ = Calls.attempt(() -> askForExtents(file, ExtentCommand.LATEST), REFUSALS);
      for (long version = 1; version <= file.version(); version++) {
        long wanted = version;
        var _ = Calls.attempt(() -> askForExtents(file, wanted), REFUSALS);
      }
      Set<ExtentRequest.GetLiveRanges> requests = new HashSet<>();
      LogExtents.forEach(
          admin,
          file,
          0,
          file.size(),
          (_, chunk) ->
              requests.add(
                  new ExtentRequest.GetLiveRanges(chunk.place().group(), chunk.place().chunk())));
      for (ExtentRequest.GetLiveRanges request : requests) {
        var _ =
            Calls.attempt(
                () ->
                    keep(
                        client
                            .internal()
                            .commandChannel()
                            .query(request, ExtentReply.LiveRanges.class)
                            .chunk()),
                REFUSALS);
      }
    }
    try (RpcClient servers = new RpcClient("hunt", Role.CHUNK_SERVER, client.credentials())) {
      for (ExtentReply.Chunk chunk : tokens.values()) {
        // The chunk of an earlier version may have been deleted since.
        var _ = Calls.attempt(() -> readBlocks(servers, chunk), ErrorCode.VERSION_GONE);
      }
    }
    return found;
  }

  private List<Attr> files() throws AshlarException {
    List<Long> directories = new ArrayList<>(List.of(directory));
    for (long top : List.of(Attr.ROOT, directory)) {
      admin
          .snapshots()
          .list(top)
          .forEach(
              each -> directories.add(SnapshotIds.of(SnapshotIds.slot(each.root()), directory)));
    }
    List<Attr> files = new ArrayList<>();
    for (long each : directories) {
      new VolumeDirectory(admin, RealWorld.INSTANCE, each)
          .entries("")
          .forEach(entry -> files.add(entry.attr()));
    }
    return files;
  }

  private void read(Attr file) throws AshlarException {
    try (FileReader reader = client.reader(file.inode())) {
      for (DataRange range : reader.dataRanges(0, reader.size(), 100_000)) {
        if (!tryRead(reader, range.offset(), (int) range.length())) {
          for (long at = range.offset(); at < range.end(); at += BLOCK) {
            var _ = tryRead(reader, at, BLOCK);
          }
        }
      }
    }
  }

  private boolean tryRead(FileReader reader, long offset, int length) throws AshlarException {
    ByteBuffer data = ByteBuffer.allocate(length);
    boolean complete =
        Calls.attempt(
            () -> reader.read(new long[] {offset}, new ByteBuffer[] {data}), ErrorCode.PERMISSION);
    scan(data.array());
    return complete;
  }

  private void cloneAndRead(Attr file) throws AshlarException {
    FileHandle copy =
        client
            .internal()
            .open(new Command.Stage(directory, 0600, 0, 0, file.policy(), 0, new long[0]));
    try {
      client.internal().share(file, copy);
      ByteBuffer data = ByteBuffer.allocate((int) file.size());
      client.read(copy, new long[] {0}, new ByteBuffer[] {data});
      scan(data.array());
    } finally {
      client.abort(copy);
    }
  }

  private void askForExtents(Attr file, long version) throws AshlarException {
    for (long at = 0; at < file.size(); ) {
      ExtentReply.Extents page =
          client
              .internal()
              .extents(
                  new ExtentRequest.GetExtents(
                      file.inode(), version, at, file.size() - at, 1_000, 0));
      page.chunks().forEach(this::keep);
      at = page.end();
    }
  }

  private void keep(ExtentReply.Chunk chunk) {
    tokens.put(HexFormat.of().formatHex(chunk.place().token().mac()), chunk);
  }

  /** Reads all of a chunk. Its parity must tell no more than its data. */
  private void readBlocks(RpcClient servers, ExtentReply.Chunk chunk) throws AshlarException {
    Policy policy = Policy.parse(chunk.policy());
    ChunkPlace place = chunk.place();
    int longest = (int) BlockLayout.blockLength(policy, place.storedLength(), 0);
    byte[][] blocks = new byte[policy.width()][longest];
    for (int i = 0; i < blocks.length; i++) {
      BlockPlace at = place.blocks().get(i);
      BlockKey key = new BlockKey(place.chunk(), place.version(), i);
      int length = (int) BlockLayout.blockLength(policy, place.storedLength(), i);
      for (int from = 0; from < length; from += 1 << 20) {
        int count = Math.min(1 << 20, length - from);
        try (RpcReply reply =
            servers.call(
                at.server(),
                new ChunkRequest.ReadBlock(key, at.disk(), place.token(), from, count),
                LIMIT)) {
          reply.payload().readBytes(blocks[i], from, count);
        }
      }
    }
    Stream.of(blocks).limit(policy.k()).forEach(this::scan);
    byte[][] parity = new byte[policy.m()][longest];
    ErasureCode.reedSolomon(policy.k(), policy.m())
        .encode(segments(Arrays.copyOf(blocks, policy.k())), segments(parity), longest);
    assertArrayEquals(parity, Arrays.copyOfRange(blocks, policy.k(), policy.width()));
  }

  private static MemorySegment[] segments(byte[][] blocks) {
    return Stream.of(blocks).map(MemorySegment::ofArray).toArray(MemorySegment[]::new);
  }

  private void scan(byte[] bytes) {
    ByteBuffer data = ByteBuffer.wrap(bytes);
    byte[] zeros = new byte[BLOCK - 8];
    for (int at = 0; at + BLOCK <= bytes.length; at += BLOCK) {
      Block block = new Block(data.getInt(at), data.getInt(at + 4));
      // An empty page of a map also ends in zeros, but has a checksum in place of the address.
      if (block.tag > 0
          && block.address >>> 16 == 0
          && Arrays.equals(bytes, at + 8, at + BLOCK, zeros, 0, zeros.length)) {
        found.add(block);
      }
    }
  }
}
