package dev.ashlar.master.backup;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.object.AccessKeyTable;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.SecurityReply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Gatherers;

/** Applies revocations, removals of S3 keys and locks to restored metadata. Its methods block. */
record Restrictions(
    Metadata metadata,
    Supplier<Optional<ClockReading>> clocks,
    Calls.Action<AshlarException> proceed) {
  private static final int LOCKS_PER_COMMAND = 100;
  private static final Duration CLOCK_WAIT = Duration.ofMinutes(1);

  void revoke(List<SecurityReply.Revocation> revocations) throws AshlarException {
    Map<String, Long> known = new HashMap<>();
    metadata
        .read(t -> RevocationTable.list(t, 0))
        .entries()
        .forEach(entry -> known.put(entry.name(), entry.issuedUntilMs()));
    for (SecurityReply.Revocation entry : revocations) {
      if (known.getOrDefault(entry.name(), 0L) < entry.issuedUntilMs()) {
        propose(new AccessCommand.Revoke(entry.name(), entry.issuedUntilMs()));
      }
    }
  }

  void removeKeys(Predicate<AccessKey> isRemoved) throws AshlarException {
    for (AccessKey key : metadata.read(AccessKeyTable::list)) {
      if (isRemoved.test(key)) {
        propose(new AccessCommand.RemoveRestoredKey(key.id()));
      }
    }
  }

  /** Repeats commands in order; see {@link dev.ashlar.master.state.LockReplay}. */
  void lock(List<Command> commands) throws AshlarException {
    for (List<Command> some :
        commands.stream().gather(Gatherers.windowFixed(LOCKS_PER_COMMAND)).toList()) {
      propose(new AccessCommand.RestoreLocks(some, now()));
    }
  }

  /** Waits for the servers to report their clocks. */
  ClockReading now() throws AshlarException {
    Deadline deadline = new Deadline(metadata.world(), CLOCK_WAIT);
    Optional<ClockReading> now = clocks.get();
    for (; now.isEmpty() && deadline.pause(); now = clocks.get()) {
      proceed.run();
    }
    return now.orElseThrow(
        () -> new AshlarException(ErrorCode.RETRY, "The clocks are not known yet"));
  }

  /** A refusal means that the metadata lacks the subject, or the feature. */
  private void propose(LogCommand command) throws AshlarException {
    proceed.run();
    var _ =
        Calls.attempt(
            () -> metadata.proposeAndWait(command),
            ErrorCode.NOT_FOUND,
            ErrorCode.TOO_LARGE,
            ErrorCode.UNSUPPORTED_VERSION);
  }
}
