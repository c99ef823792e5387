package dev.ashlar.cli.fsck;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ExtentReply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The effect of lost chunks on a volume or snapshot.
 *
 * @param lost unreadable ranges, in offsets of the volume and not of its log
 * @param detail other consequences, or empty
 * @param accepted whether an admin has accepted all of its loss
 */
public record VolumeLoss(String name, List<Range> lost, String detail, boolean accepted) {
  public VolumeLoss(String name, List<Range> lost, String detail) {
    this(name, lost, detail, false);
  }

  /** The detail of a volume that has lost nothing that it needs. */
  public static final String OBSOLETE = "Only obsolete data is lost";

  /** An entry of the volume directory, or of that directory in a snapshot of it or of the root. */
  private static final Pattern ENTRY =
      Pattern.compile(
          "(/\\.volumes|/\\.volumes/\\.snapshots/([^/]+)|/\\.snapshots/([^/]+)/\\.volumes)/([^./@][^/]*)");

  /** Bytes of a volume. */
  public record Range(long offset, long length) {}

  /**
   * The effect of lost chunks in a file of the store that volumes share with their snapshots.
   *
   * @param readers the logs in the same directory that may need these chunks
   * @param detail what has happened to the store
   */
  public record StoreLoss(List<String> readers, String detail) {}

  /** The lost ranges of each chunk, as offsets in it. It has none for a readable chunk. */
  @FunctionalInterface
  public interface LostChunks {
    List<ExtentReply.Range> of(long chunk);

    /** Chunks of which nothing is left. */
    static LostChunks whole(Set<Long> chunks) {
      List<ExtentReply.Range> all = List.of(new ExtentReply.Range(0, Long.MAX_VALUE));
      return chunk -> chunks.contains(chunk) ? all : List.of();
    }
  }

  /**
   * Maps lost bytes of chunks to volumes, without reading their data. It is implemented in the
   * module that knows the format; the defaults know nothing about it.
   */
  @FunctionalInterface
  public interface Locator {
    /** The loss that a volume has if nothing is left of some chunks. */
    VolumeLoss locate(AshlarFileSystem fs, String name, Set<Long> lostChunks);

    /** The ranges are those that {@code volume export --skip-errors} replaces by zeros. */
    default VolumeLoss locate(AshlarFileSystem fs, String name, LostChunks lostChunks) {
      return new VolumeLoss(name, List.of(), "Its log has lost data");
    }

    /**
     * Visits the lost bytes that a volume or snapshot shows, with their offsets in it. Lost parts
     * of its log's own structures, and data that it has overwritten, are not among them.
     */
    default void pieces(
        AshlarFileSystem fs, String name, LostChunks lostChunks, Consumer<LostPiece> visitor)
        throws AshlarException {}

    /**
     * The names of a volume and of its snapshots, from the newest state on; none if it is missing.
     */
    default List<String> history(AshlarFileSystem fs, String volume) throws AshlarException {
      return List.of();
    }

    /** Opens a volume or snapshot for reading. */
    default GoodCopy open(AshlarFileSystem fs, String name) throws AshlarException {
      throw new AshlarException(ErrorCode.INVALID, "This program cannot read volumes");
    }

    /** Describes the loss in a file with a {@linkplain VolumeFiles#isReserved reserved} name. */
    default StoreLoss locateInStore(
        AshlarFileSystem fs, String directory, String file, LostChunks lostChunks) {
      return new StoreLoss(List.of(), "Its store has lost chunks");
    }
  }

  /** Whether the loss in the file with this path is described as that of a volume. */
  public static boolean describes(String path) {
    Matcher entry = ENTRY.matcher(path);
    return entry.matches()
        && (VolumeFiles.isReserved(entry.group(4)) || nameOf(entry, entry.group(4)).isPresent());
  }

  /** One element for each volume and snapshot that needs any byte of the problems' lost chunks. */
  public static List<VolumeLoss> find(
      AshlarFileSystem fs, List<Problem> problems, Locator locator) {
    Set<String> paths = new TreeSet<>();
    Set<Long> chunks = new HashSet<>();
    for (Problem problem : problems) {
      if (problem.kind() == Problem.Kind.LOST && ENTRY.matcher(problem.path()).matches()) {
        paths.add(problem.path());
        chunks.add(Long.parseUnsignedLong(problem.chunk(), 16));
      }
    }
    List<VolumeLoss> losses = new ArrayList<>();
    find(fs, paths, LostChunks.whole(chunks), locator, name -> locator.locate(fs, name, chunks))
        .forEach(losses::add);
    return losses;
  }

  /**
   * One element for each volume and snapshot that the damaged files affect. Each is located when
   * the iteration reaches it, because the ranges of all may not fit into memory.
   */
  public static Iterable<VolumeLoss> find(
      AshlarFileSystem fs, List<DamagedFile> files, LostChunks chunks, Locator locator) {
    Set<String> paths = entryPaths(files.stream());
    return find(fs, paths, chunks, locator, name -> locator.locate(fs, name, chunks));
  }

  /** The same for the result of a run, with the accepted losses marked. */
  public static Iterable<VolumeLoss> find(
      AshlarFileSystem fs, List<DamagedFile> files, Fsck fsck, Locator locator) {
    Iterable<VolumeLoss> all = find(fs, files, fsck::lostRanges, locator);
    if (!fsck.hasAcceptedLosses()) {
      return all;
    }
    Set<String> paths = entryPaths(files.stream().filter(file -> !file.accepted()));
    LostChunks unaccepted = fsck::openLostRanges;
    Set<String> open = new HashSet<>();
    find(fs, paths, unaccepted, locator, name -> locator.locate(fs, name, unaccepted))
        .forEach(loss -> open.add(loss.name));
    return () ->
        StreamSupport.stream(all.spliterator(), false)
            .map(loss ->
                new VolumeLoss(loss.name, loss.lost, loss.detail, !open.contains(loss.name)))
            .iterator();
  }

  private static Set<String> entryPaths(Stream<DamagedFile> files) {
    return files
        .flatMap(file -> file.paths().stream())
        .filter(ENTRY.asMatchPredicate())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Iterable<VolumeLoss> find(
      AshlarFileSystem fs,
      Set<String> paths,
      LostChunks chunks,
      Locator locator,
      Function<String, VolumeLoss> locate) {
    Set<String> logs = new HashSet<>();
    Set<String> candidates = new TreeSet<>();
    Map<String, Set<String>> storeDetails = new HashMap<>();
    for (Matcher entry : paths.stream().map(ENTRY::matcher).filter(Matcher::matches).toList()) {
      String file = entry.group(4);
      if (VolumeFiles.isReserved(file)) {
        StoreLoss store = locator.locateInStore(fs, entry.group(1), file, chunks);
        store.readers.forEach(log -> nameOf(entry, log).ifPresent(candidates::add));
        nameOf(entry, ReservedNames.volumeOf(file))
            .ifPresent(name ->
                storeDetails.computeIfAbsent(name, _ -> new LinkedHashSet<>()).add(store.detail));
      } else {
        nameOf(entry, file).ifPresent(logs::add);
      }
    }
    candidates.addAll(logs);
    Set<String> names = new TreeSet<>(candidates);
    names.addAll(storeDetails.keySet());
    return () ->
        names.stream()
            .map(name ->
                (candidates.contains(name)
                        ? locate.apply(name)
                        : new VolumeLoss(name, List.of(), OBSOLETE))
                    .plus(String.join(". ", storeDetails.getOrDefault(name, Set.of()))))
            .filter(loss -> logs.contains(loss.name) || !loss.detail.equals(OBSOLETE))
            .iterator();
  }

  /** Adds what has happened to the volume's store, if anything. */
  private VolumeLoss plus(String store) {
    boolean replace = detail.isEmpty() || detail.equals(OBSOLETE);
    return store.isEmpty()
        ? this
        : new VolumeLoss(name, lost, replace ? store : detail + ". " + store);
  }

  /** The name of a log in the directory of an entry. A snapshot in a snapshot has none. */
  private static Optional<String> nameOf(Matcher entry, String log) {
    String snapshot = entry.group(2) != null ? entry.group(2) : entry.group(3);
    return snapshot == null
        ? Optional.of(log)
        : Optional.of(log + "@" + snapshot).filter(_ -> VolumeFiles.isLive(log));
  }
}
