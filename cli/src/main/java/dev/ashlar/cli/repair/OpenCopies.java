package dev.ashlar.cli.repair;

import dev.ashlar.cli.Program;
import dev.ashlar.cli.fsck.GoodCopy;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.damage.LostPiece;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Keeps the good copies open that were used last. Not thread-safe. */
final class OpenCopies implements Closeable {
  private static final int MAX_OPEN = 8;
  static final int WINDOW_BYTES = 1 << 20;
  private static final int MAX_WINDOWS = 48;

  private record Window(GoodCopies.Opener copy, LostPiece range) {}

  private final SequencedMap<Window, Optional<byte[]>> windows = new LinkedHashMap<>();

  private final SequencedMap<GoodCopies.Opener, GoodCopy> open = new LinkedHashMap<>();
  private final Set<GoodCopies.Opener> unusable = new HashSet<>();
  private final Map<GoodCopies.Opener, Boolean> unrefuted = new HashMap<>();
  private final Map<GoodCopies.Opener, Boolean> sameVersion = new HashMap<>();
  private final Consumer<String> warnings;

  OpenCopies(Consumer<String> warnings) {
    this.warnings = warnings;
  }

  /**
   * Returns the bytes that a copy has for a part of a piece; null if it does not have all of them.
   * It reads the bytes around them too, because the copy may be far away.
   */
  byte @Nullable [] read(
      String subject, GoodCopies.Opener opener, LostPiece piece, LostPiece part) {
    long start =
        part.chunkOffset() / WINDOW_BYTES * WINDOW_BYTES - piece.chunkOffset() + piece.offset();
    LostPiece around = piece.clip(start, start + WINDOW_BYTES);
    Window key = new Window(opener, around);
    Optional<byte[]> window = windows.get(key);
    if (window == null) {
      window = Optional.ofNullable(read(subject, opener, around));
      windows.put(key, window);
      if (windows.size() > MAX_WINDOWS) {
        windows.pollFirstEntry();
      }
    }
    int from = (int) (part.offset() - around.offset());
    return window.isPresent()
        ? Arrays.copyOfRange(window.get(), from, from + (int) part.length())
        : read(subject, opener, part);
  }

  /** Reads a whole piece. */
  byte @Nullable [] read(String subject, GoodCopies.Opener opener, LostPiece piece) {
    try {
      GoodCopy copy = get(opener);
      if (copy == null || copy.size() < piece.end()) {
        return null;
      }
      ByteBuffer bytes = ByteBuffer.allocate((int) piece.length());
      copy.read(piece.offset(), bytes);
      return bytes.array();
    } catch (IOException e) {
      // A copy that has lost other bytes is still useful.
      if (!(e instanceof AshlarException known
          && known.code() == ErrorCode.DATA_LOST
          && open.containsKey(opener))) {
        unusable.add(opener);
        warnings.accept("Cannot use the copy of " + subject + ": " + Program.explain(e));
      }
      return null;
    }
  }

  /** Asks each question about a copy once, when it is needed. */
  SliceCandidates.Source source(Subject subject, GoodCopies.Opener opener, boolean anyVersion) {
    return new SliceCandidates.Source() {
      @Override
      public boolean isRefuted() {
        return !passes(unrefuted, subject, opener, subject.original()::admits);
      }

      @Override
      public boolean isSameVersion() {
        return anyVersion
            || passes(sameVersion, subject, opener, subject.original()::isSameVersion);
      }
    };
  }

  private interface Check {
    boolean test(GoodCopy copy) throws IOException;
  }

  private boolean passes(
      Map<GoodCopies.Opener, Boolean> results,
      Subject subject,
      GoodCopies.Opener opener,
      Check check) {
    return results.computeIfAbsent(
        opener,
        _ -> {
          try {
            GoodCopy copy = get(opener);
            return copy != null && check.test(copy);
          } catch (IOException e) {
            warnings.accept(
                "Cannot compare " + subject.label() + " with its copy: " + Program.explain(e));
            return false;
          }
        });
  }

  private @Nullable GoodCopy get(GoodCopies.Opener opener) throws IOException {
    if (unusable.contains(opener)) {
      return null;
    }
    GoodCopy copy = open.get(opener);
    if (copy == null) {
      if (open.size() == MAX_OPEN) {
        open.pollFirstEntry().getValue().close();
      }
      copy = opener.open();
    }
    if (copy == null) {
      unusable.add(opener);
    } else {
      open.putLast(opener, copy);
    }
    return copy;
  }

  @Override
  public void close() throws IOException {
    while (!open.isEmpty()) {
      open.pollFirstEntry().getValue().close();
    }
  }
}
