package dev.ashlar.master.state;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.lease.ChangeLog.Event;
import dev.ashlar.master.state.namespace.TreeGuard;
import dev.ashlar.master.state.posix.CommandTargets;
import dev.ashlar.master.state.posix.LeaseGrace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.PosixReply.ChangeKind;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Declares what a client's command touches, for the rules that apply to all commands. {@link
 * Declarations} has one for every command. Log entries replay through these declarations, so
 * changing one needs a feature level, except for {@code journals} and {@code needsSpace}, which
 * only the leader reads.
 *
 * @param changed the inodes that it changes, none of which may be in a snapshot or be locked
 * @param quotas checks what it adds against the quotas and the depth of the tree
 * @param delegations names the inodes whose delegations must be recalled first
 * @param lapsedLeases revokes lapsed leases that block it, and returns whether it did
 * @param needsSpace whether it adds rows, and is refused while the metadata store is full. False if
 *     it adds few rows or none, or is needed to free space
 */
public record Footprint(
    List<Long> changed,
    Consumer<TreeGuard> quotas,
    Consumer<CommandTargets> delegations,
    Predicate<LeaseGrace> lapsedLeases,
    JournalWait journals,
    Event event,
    boolean needsSpace) {
  /** Changes no inode and needs nothing. The methods below each set one declaration. */
  static final Footprint NONE =
      new Footprint(
          List.of(), _ -> {}, _ -> {}, _ -> false, new JournalWait.None(), Event.NONE, false);

  /** The fsync journals that must be folded around a command. */
  public sealed interface JournalWait {
    record None() implements JournalWait {}

    /** Wait before the command, which reads the file's content or returns its attributes. */
    record File(long inode) implements JournalWait {}

    /** Like {@link File}, unless the journal is the sender's own or is stuck. */
    record OtherWriter(long inode) implements JournalWait {}

    /** Wait before the reply, so that the writers of the deleted files are fenced. */
    record DeletedFiles() implements JournalWait {}

    /** Wait before the sender retries the command, which needs a tree without journals. */
    record Tree(long directory) implements JournalWait {}

    /** Like {@link Tree}, for a command that needs these files without journals. */
    record Files(List<Long> inodes) implements JournalWait {}
  }

  Footprint changing(Long... inodes) {
    return new Footprint(
        List.of(inodes), quotas, delegations, lapsedLeases, journals, event, needsSpace);
  }

  Footprint checking(Consumer<TreeGuard> checks) {
    return new Footprint(changed, checks, delegations, lapsedLeases, journals, event, needsSpace);
  }

  Footprint recalling(Consumer<CommandTargets> targets) {
    return new Footprint(changed, quotas, targets, lapsedLeases, journals, event, needsSpace);
  }

  Footprint revoking(Predicate<LeaseGrace> leases) {
    return new Footprint(changed, quotas, delegations, leases, journals, event, needsSpace);
  }

  Footprint awaiting(JournalWait wait) {
    return new Footprint(changed, quotas, delegations, lapsedLeases, wait, event, needsSpace);
  }

  /** Adds an event for the change log, or none for inode 0. */
  Footprint logging(ChangeKind kind, long inode) {
    Event logged = new Event(kind, inode);
    return new Footprint(changed, quotas, delegations, lapsedLeases, journals, logged, needsSpace);
  }

  Footprint needingSpace(boolean needs) {
    return new Footprint(changed, quotas, delegations, lapsedLeases, journals, event, needs);
  }

  // Each of the following methods completes a declaration with the rights of limited credentials.

  /** Every sender may use the command, because it checks its lease or each of its files itself. */
  Declaration unchecked() {
    return new Declaration(this, (_, command) -> command, 0);
  }

  /** Only credentials without a uid, path or volume may use the command. */
  Declaration unlimitedOnly() {
    return new Declaration(this, null, 0);
  }

  Declaration permittedBy(Consumer<CommandGuard> check) {
    return new Declaration(
        this,
        (guard, command) -> {
          check.accept(guard);
          return command;
        },
        0);
  }

  /** Like {@link #permittedBy}, for a check that also sets the owner or the mode. */
  Declaration rewrittenBy(Function<CommandGuard, Command> check) {
    return new Declaration(this, (guard, _) -> check.apply(guard), 0);
  }
}
