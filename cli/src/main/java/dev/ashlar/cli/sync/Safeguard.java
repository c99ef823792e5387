package dev.ashlar.cli.sync;

import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.safety.SafetySnapshot;
import dev.ashlar.cli.sync.Impact.Amount;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes a slip reversible, or prevents it. For one thread.
 *
 * <p>It takes a safety snapshot before a sync deletes anything in the cluster, or replaces more
 * than a tenth of a directory. If none can be taken, a run that would destroy most of its
 * destination needs a confirmation. A person is also asked before most of a directory is deleted.
 */
public final class Safeguard implements AutoCloseable {
  /**
   * What a run changes.
   *
   * @param fs null for a local destination, which has no snapshots
   * @param entry the only name that the run changes in the directory, or an empty string
   * @param source names the source for people
   */
  public record Scope(@Nullable AshlarFileSystem fs, Node directory, String entry, String source) {}

  private final Invocation in;
  private final Progress progress;
  private final Scope scope;
  private final Set<Long> possibleBuckets = ConcurrentHashMap.newKeySet();
  private @Nullable SafetySnapshot snapshot;
  private Snapshots.@Nullable Hold hold;

  /** Why no snapshot could be taken. */
  private @Nullable AshlarException obstacle;

  /** Whether the user has been told of the snapshot, or of its absence. */
  private boolean announced;

  /** The destination before the first pass, as far as it is known. */
  private Amount whole = Amount.NONE;

  private boolean hasBegun;
  private boolean confirmed;

  public Safeguard(Invocation in, Progress progress, Scope scope) {
    this.in = in;
    this.progress = progress;
    this.scope = scope;
    confirmed = in.has("yes");
  }

  /** For a run whose caller has taken a snapshot already. */
  public static Safeguard idle(Invocation in, Progress progress, Scope scope) {
    Safeguard idle = new Safeguard(in, progress, scope);
    idle.announced = true;
    idle.confirmed = true;
    return idle;
  }

  /** Whether the changes have to wait for the {@link #review}. */
  boolean needsImpactFirst() {
    return scope.fs == null ? !confirmed : (wantsSnapshot() && !isEmpty()) || mayAsk();
  }

  private boolean isEmpty() {
    return scope.directory.attr().size() == 0;
  }

  private boolean wantsSnapshot() {
    return scope.fs != null && !in.has("no-snapshot");
  }

  private boolean mayAsk() {
    return !confirmed && Confirmation.isPossible(in.terminal());
  }

  /** Whether the run cannot be undone, although the user has not chosen that. */
  private boolean isUnprotected() {
    return scope.fs == null || obstacle != null;
  }

  /**
   * Call it if changes begin before the comparison has ended. The review keeps or removes the
   * snapshot.
   */
  void beforeUnknownChanges(Impact soFar) throws IOException {
    takeSnapshot(soFar.deleted(), soFar.deleted().plus(soFar.replaced()));
    beforeFurtherChange(soFar);
    hasBegun = true;
  }

  /** Stops a run that has begun early, before it destroys most of what it has seen so far. */
  void beforeFurtherChange(Impact soFar) throws IOException {
    if (!confirmed && destroysMost(soFar, Amount.NONE, soFar.present().atLeast(whole))) {
      review(soFar, false);
    }
  }

  private boolean destroysMost(Impact impact, Amount deleted, Amount all) {
    return isUnprotected() && scope.entry.isEmpty() && impact.destroyed(deleted).exceeds(all, 2);
  }

  /**
   * Call it at the end of each comparison.
   *
   * @param deletes false if it is known that nothing will be deleted
   * @throws FailedException if the run needs a confirmation, and has none
   */
  void review(Impact impact, boolean deletes) throws IOException {
    Amount deleted = deletes ? impact.deleted() : Amount.NONE;
    Amount lost = deleted.plus(impact.replaced());
    whole = whole.atLeast(impact.present());
    if (deleted.entries() > 0 || lost.exceeds(whole, 10)) {
      whole = whole.atLeast(usage());
    }
    String effect =
        "%s %s in %s"
            .formatted(
                lost.equals(deleted) ? "deletes" : "deletes or replaces",
                lost.describeAsPartOf(whole),
                scope.directory.path());
    if (deleted.entries() > 0 || lost.exceeds(whole, 10)) {
      takeSnapshot(deleted, lost);
    } else if (!announced) {
      discard();
    }
    boolean destroysMost = destroysMost(impact, deleted, whole);
    if (destroysMost && !confirmed && !mayAsk()) {
      throw new FailedException(
          "This run %s. %s, so %s. Check both directories with --dry-run, and add --yes if they are right"
              .formatted(effect, whyUnprotected(), outcome()));
    }
    announce(effect, destroysMost || (scope.fs == null ? deleted : lost).exceeds(whole, 10));
    if ((destroysMost || deleted.exceeds(whole, 2)) && mayAsk()) {
      ask(impact, destroysMost ? lost : deleted);
    }
    hasBegun = true;
  }

  /** Notes a directory whose listing lacks an entry, which may be the old versions of a bucket. */
  void noteListing(Node directory, int entries) {
    if (scope.fs != null && entries == directory.attr().size() - 1) {
      possibleBuckets.add(directory.attr().inode());
    }
  }

  /** The listings lack what the run leaves out. Old versions are no part of the destination. */
  private Amount usage() throws AshlarException {
    AshlarFileSystem fs = scope.fs;
    Amount all = usage(scope.directory.attr().inode());
    for (long bucket : possibleBuckets) {
      Attr old =
          fs == null
              ? null
              : Calls.orNull(
                  () -> fs.lookup(bucket, ObjectVersion.DIRECTORY),
                  ErrorCode.NOT_FOUND,
                  ErrorCode.PERMISSION);
      if (old != null) {
        Amount hidden = usage(old.inode());
        all = new Amount(all.entries() - hidden.entries() - 1, all.bytes() - hidden.bytes());
      }
    }
    return all;
  }

  private Amount usage(long directory) throws AshlarException {
    AshlarFileSystem fs = scope.fs;
    TreeReply.Totals totals =
        fs == null
            ? null
            : Calls.orNull(
                () -> fs.quotas().usage(directory, false).totals(), ErrorCode.PERMISSION);
    return totals == null ? Amount.NONE : new Amount(totals.inodes(), totals.bytes());
  }

  private void takeSnapshot(Amount deleted, Amount lost) throws AshlarException {
    AshlarFileSystem fs = scope.fs;
    if (fs == null || !wantsSnapshot() || announced || snapshot != null || obstacle != null) {
      return;
    }
    try {
      Node top = scope.directory;
      snapshot =
          SafetySnapshot.take(
              fs, in, top.attr().inode(), top.path(), "sync", deleted.entries(), lost.bytes());
    } catch (AshlarException e) {
      SafetySnapshot.requireLasting(e);
      obstacle = e;
      return;
    }
    if (!in.has("yes")) { // the run's own writes must not displace it
      hold = snapshot.hold();
    }
  }

  private void announce(String effect, boolean isLarge) {
    SafetySnapshot taken = snapshot;
    if (announced) {
      return;
    }
    if (taken != null) {
      announced = true;
      progress.say("ashlar sync: this run " + effect + ".");
      progress.say(
          "A safety snapshot keeps the state before for up to a week. To return all of it to that state:");
      progress.say("  " + taken.undoCommand(in, scope.entry));
    } else if (obstacle != null || (scope.fs == null && isLarge)) {
      announced = true;
      progress.warn("this run " + effect + ". " + whyUnprotected());
    }
  }

  private String whyUnprotected() {
    return "That cannot be undone, because "
        + (obstacle == null
            ? "a local directory has no snapshots"
            : "no snapshot can be taken (" + Program.explain(obstacle) + ")");
  }

  private String outcome() {
    return hasBegun ? "it has stopped" : "nothing was changed";
  }

  private void discard() throws AshlarException {
    close();
    SafetySnapshot taken = snapshot;
    if (taken != null) {
      taken.remove();
      snapshot = null;
    }
  }

  private void ask(Impact impact, Amount lost) throws IOException {
    progress.say(
        "%s gets the contents of %s, and loses %s. This includes:"
            .formatted(scope.directory.path(), scope.source, lost.describeAsPartOf(whole)));
    impact.examples().forEach(path -> progress.say("  " + path));
    progress.say("--dry-run lists all changes.");
    confirmed = progress.whilePaused(() -> Confirmation.ask(in.terminal(), "Go on?"));
    if (!confirmed) {
      if (!hasBegun) {
        discard();
      }
      throw new FailedException("Not confirmed: " + outcome());
    }
  }

  /** Notices a snapshot that has given way. Without --yes, the run then fails. */
  public void check() throws IOException {
    SafetySnapshot taken = snapshot;
    if (taken != null && !taken.exists()) {
      snapshot = null;
      String fact = "can no longer be undone, because " + taken.operand() + " was removed";
      if (!in.has("yes")) {
        throw new FailedException("This run " + fact + ": run it again");
      }
      progress.warn("this run " + fact + ", probably for lack of space");
    }
  }

  /** Call it if the run has stopped for lack of space, which its snapshot may be keeping. */
  public void adviseOnSpace() {
    SafetySnapshot taken = snapshot;
    if (taken != null && hold != null) {
      progress.say(
          "The safety snapshot keeps the old data. With --yes, it gives way to the run. To remove it now:");
      progress.say("  " + taken.removeCommand(in));
    }
  }

  /** DIR@NAME, or null if the run has no safety snapshot. */
  public @Nullable String snapshot() {
    return snapshot == null ? null : snapshot.operand();
  }

  /** Lets the snapshot give way from now on. */
  @Override
  public void close() {
    if (hold != null) {
      hold.close();
      hold = null;
    }
  }
}
