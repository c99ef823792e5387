package dev.ashlar.cli.repair;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.LossRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Restores lost bytes from good copies, chunk by chunk, and tells the run of {@link Fsck} that
 * found the losses which of them remain. Each pass tries one more copy of each {@link Subject}. Not
 * thread-safe.
 */
public final class Repair {
  /** Bounds the memory. More pieces are split by their chunk's id, and take further passes. */
  private static final int MAX_PIECES = 100_000;

  private static final String DOUBT =
      "A copy has bytes with the right checksums, but is another version of the data, or could not be compared with it. That is no proof, because records with a checksum of their own, as in ext4, pass in every version. Use a copy of the same version, or add --any-version to take the risk";

  private final AshlarFileSystem fs;
  private final Fsck fsck;
  private final Progress progress;
  private final boolean anyVersion;

  /** Hashes of what later passes have offered. Most snapshots of a copy have the same bytes. */
  private final Map<Long, Boolean> offered = new BoundedMap<>(MAX_PIECES);

  private final Set<String> obstacles = new LinkedHashSet<>();

  /**
   * @param copies those of this pass, in the order of preference
   */
  private record Wanted(Subject subject, List<GoodCopies.Opener> copies, LostPiece piece) {}

  /**
   * @param anyVersion whether the checksums suffice for bytes from another version
   */
  public Repair(AshlarFileSystem fs, Fsck fsck, Progress progress, boolean anyVersion) {
    this.anyVersion = anyVersion;
    this.fs = fs;
    this.fsck = fsck;
    this.progress = progress;
  }

  /** Returns the reasons, other than a lack of proof, for which some chunks were skipped. */
  public List<String> run(Subjects subjects) throws IOException {
    try (ChunkRepair chunks = new ChunkRepair(fs)) {
      for (int pass = 0; ; pass++) {
        int parts = parts(subjects, pass);
        if (parts == 0) {
          if (chunks.hasDoubted() && isAnyLost(subjects)) {
            obstacles.add(DOUBT);
          }
          return List.copyOf(obstacles);
        }
        for (int part = 0; part < parts; part++) {
          repair(chunks, collect(subjects, pass, part, parts), pass);
        }
      }
    }
  }

  private static boolean isAnyLost(Subjects subjects) throws IOException {
    boolean[] lost = {false};
    subjects.forEach(subject -> lost[0] |= subject.lostBytes() > 0);
    return lost[0];
  }

  private static int parts(Subjects subjects, int pass) throws IOException {
    long[] pieces = {0};
    boolean[] untried = {false};
    subjects.forEach(subject ->
        subject
            .pieces()
            .forEach(_ -> {
              pieces[0]++;
              untried[0] |= pass < subject.copies().size();
            }));
    return untried[0] ? (int) Math.ceilDiv(pieces[0], MAX_PIECES) : 0;
  }

  /** The first copies take part in each pass, because they may complete a slice of another file. */
  private static Map<Long, List<Wanted>> collect(Subjects subjects, int pass, int part, int parts)
      throws IOException {
    Map<Long, List<Wanted>> byChunk = new TreeMap<>();
    Set<Long> untried = new HashSet<>();
    subjects.forEach(subject -> {
      List<GoodCopies.Opener> all = subject.copies();
      List<GoodCopies.Opener> copies =
          IntStream.of(pass, 0).distinct().filter(i -> i < all.size()).mapToObj(all::get).toList();
      subject
          .pieces()
          .forEach(piece -> {
            if (!copies.isEmpty() && Math.floorMod(piece.chunk(), parts) == part) {
              byChunk
                  .computeIfAbsent(piece.chunk(), _ -> new ArrayList<>())
                  .add(new Wanted(subject, copies, piece));
              if (pass < all.size()) {
                untried.add(piece.chunk());
              }
            }
          });
    });
    byChunk.keySet().retainAll(untried);
    return byChunk;
  }

  private void repair(ChunkRepair chunks, Map<Long, List<Wanted>> byChunk, int pass)
      throws IOException {
    long bytes = byChunk.keySet().stream().mapToLong(this::lostBytes).sum();
    progress.expect(0, bytes);
    try (OpenCopies open = new OpenCopies(progress::warn)) {
      for (Map.Entry<Long, List<Wanted>> entry : byChunk.entrySet()) {
        long id = entry.getKey();
        long before = lostBytes(id);
        if (pass > 0 && !hasNewBytes(open, entry.getValue(), pass)) {
          progress.bytes(before);
          continue;
        }
        try {
          fsck.setLostRanges(
              id,
              chunks.repair(
                  new LossRequest.Chunk(fsck.groupOf(id), id),
                  (offset, slice) -> fill(open, entry.getValue(), offset, slice)));
        } catch (AshlarException e) {
          switch (e.code()) {
            case PERMISSION -> throw e;
            case UNAVAILABLE, TIMEOUT -> {
              obstacles.add(Program.explain(e) + ". Run the repair again when the server is back");
              return; // each further chunk would wait as long
            }
            default -> obstacles.add(Program.explain(e));
            case VERSION_GONE ->
                obstacles.add("Some data was moved or deleted meanwhile: run the repair again");
          }
        }
        progress.bytes(before);
      }
    }
  }

  /** Reads only the copies of this pass, which costs much less than the chunk's survey. */
  private boolean hasNewBytes(OpenCopies open, List<Wanted> wanted, int pass) {
    boolean any = false;
    for (Wanted each : wanted) {
      GoodCopies.Opener copy = each.copies.getFirst();
      LostPiece piece = each.piece;
      for (long at = piece.offset();
          pass < each.subject.copies().size() && at < piece.end();
          at += OpenCopies.WINDOW_BYTES) {
        LostPiece part = piece.clip(at, at + OpenCopies.WINDOW_BYTES);
        byte[] bytes = open.read(each.subject.label(), copy, part);
        if (bytes != null) {
          int content =
              Objects.hash(
                  Arrays.hashCode(bytes),
                  open.source(each.subject, copy, anyVersion).isSameVersion());
          any |= offered.put((long) part.hashCode() << Integer.SIZE ^ content, true) == null;
        }
      }
    }
    return any;
  }

  private long lostBytes(long chunk) {
    return fsck.lostRanges(chunk).stream().mapToLong(Range::length).sum();
  }

  private void fill(OpenCopies open, List<Wanted> wanted, long offset, SliceCandidates slice) {
    List<Range> range = List.of(new Range(offset, slice.length()));
    for (Wanted each : wanted) {
      long start = each.piece.chunkOffset();
      if (start >= offset + slice.length() || start + each.piece.length() <= offset) {
        continue;
      }
      for (LostPiece piece : each.piece.within(range)) {
        for (GoodCopies.Opener copy : each.copies) {
          byte[] bytes = open.read(each.subject.label(), copy, each.piece, piece);
          if (bytes != null) {
            slice.add(
                (int) (piece.chunkOffset() - offset),
                bytes,
                open.source(each.subject, copy, anyVersion));
          }
        }
      }
    }
  }
}
