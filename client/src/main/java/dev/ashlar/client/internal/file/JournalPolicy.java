package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.World;

/**
 * Tracks which changes of a {@link MutableFile} are durable only in its journal, and has them
 * committed when the journal grows old. Changing calls need the file's commit lock.
 */
final class JournalPolicy {
  private final World world;
  private final String name;
  private final JournalWriter journal;
  private final Mutex commitLock;
  private final Commit commit;

  /** Commits the journaled changes with the modification time of their last record. */
  interface Commit {
    void run(long modifiedNs) throws AshlarException;
  }

  /** The last change that was sent to a journal, and the last that it acknowledged. */
  private volatile long sentSequence;

  private volatile long journaledSequence;
  private long journaledModifiedNs;
  private boolean commitScheduled;

  JournalPolicy(World world, String name, JournalWriter journal, Mutex commitLock, Commit commit) {
    this.world = world;
    this.name = name;
    this.journal = journal;
    this.commitLock = commitLock;
    this.commit = commit;
  }

  long sentSequence() {
    return sentSequence;
  }

  long journaledSequence() {
    return journaledSequence;
  }

  /** Returns false if the changes up to {@code sequence} need a commit instead. */
  boolean tryAppend(JournalFormat.Entry entry, long sequence, long version) throws AshlarException {
    if (!journal.isActive() && !journal.tryOpen(version)) {
      return false;
    }
    sentSequence = sequence;
    if (!journal.tryAppend(entry)) {
      return false;
    }
    journaledSequence = sequence;
    journaledModifiedNs = entry.modifiedNs();
    if (!commitScheduled) {
      String failure = "The journal of " + name + " is left to the leader";
      world.startLight(
          "ashlar-client-journal", () -> Failures.tolerate(this::commitWhenOld, failure));
      commitScheduled = true;
    }
    return true;
  }

  /**
   * Commits the journal of an idle writer. If that is not possible, the next fsync or the leader
   * ends it.
   */
  private void commitWhenOld() throws AshlarException {
    for (long waitMs = JournalWriter.MAX_AGE.toMillis(); waitMs > 0; ) {
      Waits.sleep(world, waitMs);
      try (var _ = commitLock.lock()) {
        waitMs = journal.isActive() ? journal.remainingMs() : 0;
        commitScheduled = waitMs > 0;
        if (journal.isActive() && waitMs <= 0) {
          commit.run(journaledModifiedNs);
        }
      }
    }
  }
}
