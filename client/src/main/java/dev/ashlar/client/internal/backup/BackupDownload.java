package dev.ashlar.client.internal.backup;

import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.BackupManifest;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads the metadata backups of a cluster from its chunk servers alone. Not thread-safe. */
public final class BackupDownload implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final Duration OPENING_STALL = Duration.ofMinutes(10);
  private static final Duration NOTICE_INTERVAL = Duration.ofMinutes(1);
  private static final long POLL_MS = 200;
  private static final int READ_BYTES = 2 << 20;

  private final World world;
  private final RpcClient servers;
  private final Consumer<String> warnings;
  private final CodeCache codes = new CodeCache();

  /** The addresses of the disks that answer. */
  private final Map<Long, String> disks = new LinkedHashMap<>();

  /**
   * @param warnings receives a message for each non-fatal problem
   */
  public BackupDownload(World world, @Nullable Credentials credentials, Consumer<String> warnings) {
    this.world = world;
    this.warnings = warnings;
    servers = new RpcClient("recovery", Role.CHUNK_SERVER, credentials);
  }

  /** The backups that the disks of these servers know of, newest first. */
  public List<BackupManifest.Backup> find(List<String> addresses) throws AshlarException {
    for (String address : addresses) {
      try {
        awaitDisks(address).forEach(disk -> disks.put(disk.disk(), address));
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.PERMISSION) {
          throw e;
        }
        warnings.accept(address + " does not answer: " + e.getMessage());
      }
    }
    if (disks.isEmpty()) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "No disk is available: start the chunk servers, and give their addresses with --servers");
    }
    Map<RecoveryReply.BackupInfo, BackupManifest.Backup> found = new HashMap<>();
    Map<RecoveryReply.BackupInfo, Long> timesMs = new HashMap<>();
    for (long disk : List.copyOf(disks.keySet())) {
      try (RpcReply reply = call(disk, new ManifestRequest.ReadManifest(disk))) {
        if (reply.message() instanceof ChunkReply.Manifest(BackupManifest manifest)
            && manifest != null) {
          long newerMs = Long.MAX_VALUE;
          for (BackupManifest.Backup backup : manifest.backups()) {
            found.put(backup.info(), backup);
            // Keep the manifest's order, which is right even if a clock was ahead.
            newerMs = Math.min(newerMs - 1, backup.info().timeMs());
            timesMs.merge(backup.info(), newerMs, Math::min);
          }
        }
      } catch (AshlarException e) {
        skip(disk, e);
      }
    }
    if (found.keySet().stream().map(RecoveryReply.BackupInfo::cluster).distinct().count() > 1) {
      throw ArchiveDownload.severalClusters();
    }
    return found.values().stream()
        .sorted(
            Comparator.comparingLong(
                    (BackupManifest.Backup backup) -> timesMs.getOrDefault(backup.info(), 0L))
                .thenComparingLong(backup -> backup.info().index())
                .reversed())
        .toList();
  }

  /** The archive on the disks that {@link #find} has found. */
  public ArchiveDownload archive() throws AshlarException {
    return new ArchiveDownload(world, servers, Map.copyOf(disks), warnings);
  }

  private List<MasterRequest.DiskReport> awaitDisks(String address) throws AshlarException {
    return awaitDisks(
        world,
        () -> {
          try (RpcReply reply = servers.call(address, new ChunkRequest.GetServerState(), TIMEOUT)) {
            return (ChunkReply.ServerState) reply.message();
          }
        },
        warnings);
  }

  /** Returns the disks in service, once no other disk makes progress in opening. */
  static List<MasterRequest.DiskReport> awaitDisks(
      World world,
      Calls.Call<ChunkReply.ServerState, AshlarException> server,
      Consumer<String> notices)
      throws AshlarException {
    Deadline deadline = new Deadline(world, OPENING_STALL);
    Deadline nextNotice = new Deadline(world, NOTICE_INTERVAL);
    while (true) {
      ChunkReply.ServerState state = server.run();
      if (deadline.renewIfAdvanced(state.progress()) && nextNotice.expired()) {
        nextNotice.renew();
        notices.accept("Waiting for " + state.server() + ", where " + state.progress());
      }
      if (state.disks().stream().noneMatch(disk -> disk.state() == MasterRequest.DiskState.OPENING)
          || deadline.expired()) {
        return state.disks().stream()
            .filter(disk ->
                disk.state() == MasterRequest.DiskState.UP
                    || disk.state() == MasterRequest.DiskState.FULL)
            .toList();
      }
      Waits.sleep(world, POLL_MS);
    }
  }

  private RpcReply call(long disk, ManifestRequest request) throws AshlarException {
    return servers.call(Objects.requireNonNull(disks.get(disk)), request, TIMEOUT);
  }

  private void skip(long disk, AshlarException e) throws AshlarException {
    if (e.code() == ErrorCode.PERMISSION) {
      throw e;
    }
    warnings.accept(
        "Disk "
            + DiskName.id(disk)
            + " of "
            + disks.remove(disk)
            + " is left out: "
            + e.getMessage());
  }

  /** Writes the bytes of a backup. Fails with DATA_LOST if too few of its blocks are found. */
  public void copy(BackupManifest.Backup backup, OutputStream target) throws IOException {
    for (BackupManifest.Piece piece : backup.pieces()) {
      Policy policy = CodeCache.policy(piece.policy());
      byte[][] blocks = dataBlocks(piece, policy);
      for (long at = piece.offset(); at < piece.offset() + piece.length(); ) {
        int inStripe = (int) (at % policy.stripeBytes());
        int inCell = inStripe % policy.cellBytes();
        int length =
            (int) Math.min(policy.cellBytes() - inCell, piece.offset() + piece.length() - at);
        target.write(
            blocks[inStripe / policy.cellBytes()],
            (int) (at / policy.stripeBytes()) * policy.cellBytes() + inCell,
            length);
        at += length;
      }
    }
  }

  /** Blocks that are padded with zeros to one length can be decoded as one stripe. */
  private byte[][] dataBlocks(BackupManifest.Piece piece, Policy policy) throws AshlarException {
    int longest = (int) BlockLayout.blockLength(policy, piece.storedLength(), 0);
    byte[][] blocks = new byte[policy.width()][];
    @Nullable MemorySegment[] shards = new @Nullable MemorySegment[policy.width()];
    boolean[] present = new boolean[policy.width()];
    int found = 0;
    for (int i = 0; i < policy.width() && found < policy.k(); i++) {
      blocks[i] = new byte[longest];
      shards[i] = MemorySegment.ofArray(blocks[i]);
      present[i] =
          findBlock(
              piece,
              i,
              ByteBuffer.wrap(
                  blocks[i], 0, (int) BlockLayout.blockLength(policy, piece.storedLength(), i)));
      found += present[i] ? 1 : 0;
    }
    if (found < policy.k()) {
      throw new AshlarException(
          ErrorCode.DATA_LOST,
          "only "
              + found
              + " of the "
              + policy.k()
              + " blocks that its chunk "
              + Long.toHexString(piece.chunk())
              + " needs were found");
    }
    int[] missing = IntStream.range(0, policy.k()).filter(i -> !present[i]).toArray();
    if (missing.length > 0) {
      codes.of(policy).reconstruct(shards, present, missing, longest);
    }
    return blocks;
  }

  /** A rebuild may have moved the block since the manifest was written. */
  private boolean findBlock(BackupManifest.Piece piece, int index, ByteBuffer target)
      throws AshlarException {
    if (!target.hasRemaining()) {
      return true;
    }
    for (long disk :
        disks.keySet().stream()
            .sorted(Comparator.comparing(id -> id != piece.disks()[index]))
            .toList()) {
      try {
        readBlock(disk, new BlockKey(piece.chunk(), piece.version(), index), target.duplicate());
        int[] crcs = Checksums.slices(target);
        if (Checksums.root(crcs, crcs.length, target.remaining()) == piece.roots()[index]) {
          return true;
        }
      } catch (AshlarException e) {
        if (!Set.of(
                ErrorCode.NOT_FOUND, ErrorCode.VERSION_GONE, ErrorCode.CORRUPT, ErrorCode.INVALID)
            .contains(e.code())) {
          skip(disk, e);
        }
      }
    }
    return false;
  }

  private void readBlock(long disk, BlockKey block, ByteBuffer target) throws AshlarException {
    while (target.hasRemaining()) {
      int length = Math.min(READ_BYTES, target.remaining());
      try (RpcReply reply =
          call(disk, new ManifestRequest.ReadBackupBlock(disk, block, target.position(), length))) {
        if (reply.payload().readableBytes() != length) {
          throw new AshlarException(ErrorCode.CORRUPT, block + " has the wrong length");
        }
        target.put(reply.payload().nioBuffer());
      }
    }
  }

  @Override
  public void close() {
    servers.close();
  }
}
