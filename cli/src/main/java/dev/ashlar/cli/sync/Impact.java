package dev.ashlar.cli.sync;

import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import java.util.ArrayList;
import java.util.List;

/**
 * Adds up the entries and bytes that a sync deletes or replaces, so that the {@link Safeguard} can
 * compare them with the whole destination. For one thread.
 */
final class Impact {
  private static final int EXAMPLES = 10;

  /** Updating fewer files, such as a nightly dump, is the ordinary use of a sync. */
  private static final int MANY_UPDATES = 10;

  /** A number of entries, and the length of the files among them. */
  record Amount(long entries, long bytes) {
    static final Amount NONE = new Amount(0, 0);

    Amount plus(Attr entry) {
      return plus(new Amount(1, entry.type() == FileType.FILE ? entry.size() : 0));
    }

    Amount plus(Amount other) {
      return new Amount(entries + other.entries, bytes + other.bytes);
    }

    Amount atLeast(Amount other) {
      return new Amount(Math.max(entries, other.entries), Math.max(bytes, other.bytes));
    }

    /** Whether it is more than one in {@code parts} of the entries or of the bytes. */
    boolean exceeds(Amount whole, int parts) {
      return entries > whole.entries / parts || bytes > whole.bytes / parts;
    }

    /** For example, "3 of 10 entries (1.0 KiB of 2.0 MiB)". */
    String describeAsPartOf(Amount whole) {
      return "%d of %d %s (%s of %s)"
          .formatted(
              entries,
              whole.entries,
              whole.entries == 1 ? "entry" : "entries",
              Sizes.human(bytes),
              Sizes.human(whole.bytes));
    }
  }

  private final List<String> examples = new ArrayList<>();
  private Amount present = Amount.NONE;
  private Amount deleted = Amount.NONE;
  private Amount replaced = Amount.NONE;

  /** The replaced entries whose source is not a newer version of them. */
  private Amount reverted = Amount.NONE;

  void addPresent(Attr entry) {
    present = present.plus(entry);
  }

  void addReplaced(Node entry, Attr source) {
    Attr old = entry.attr();
    replaced = replaced.plus(old);
    if (source.type() != old.type() || source.modifiedNs() <= old.modifiedNs()) {
      reverted = reverted.plus(old);
    }
    addExample(entry);
  }

  /**
   * @param isTop whether its directory stays
   */
  void addDeleted(Node entry, boolean isTop) {
    deleted = deleted.plus(entry.attr());
    if (isTop) {
      addExample(entry);
    }
  }

  private void addExample(Node entry) {
    if (examples.size() < EXAMPLES) {
      examples.add(entry.path() + (entry.attr().isDirectory() ? "/" : ""));
    }
  }

  /** The entries of the destination that were listed. */
  Amount present() {
    return present;
  }

  Amount deleted() {
    return deleted;
  }

  Amount replaced() {
    return replaced;
  }

  /** The deletions and the replacements, except for a few updates to newer versions. */
  Amount destroyed(Amount deletions) {
    long updates = replaced.entries - reverted.entries;
    return deletions.plus(reverted).plus(new Amount(updates < MANY_UPDATES ? 0 : updates, 0));
  }

  /** The first few of the deleted or replaced files and trees. */
  List<String> examples() {
    return examples;
  }
}
