package dev.ashlar.maintenance;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;

/** Waits for the leader's work on the archive of the metadata. */
public record ArchiveWaits(ClusterAdmin admin) {
  private static final long POLL_MS = 100;

  /**
   * Waits until the disks have every change that was made before this call.
   *
   * @return their state
   */
  public RecoveryReply.BackupInfo awaitCurrent() throws AshlarException {
    RecoveryReply.Archive archive = admin.archive();
    for (long index = archive.appliedIndex(); archive.enabled(); archive = next()) {
      RecoveryReply.BackupInfo state = archive.state();
      if (state != null && state.index() >= index) {
        return state;
      }
      if (!archive.problem().isEmpty()) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE,
            "The archive of the metadata cannot be written ("
                + archive.problem()
                + "): see 'ashlar health', or give a FILE for the backup");
      }
      String holdReason =
          admin.recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class).holdReason();
      if (!holdReason.isEmpty()) {
        throw new AshlarException(ErrorCode.PERMISSION, holdReason);
      }
    }
    throw new AshlarException(
        ErrorCode.NOT_FOUND,
        "This cluster keeps no archive of its metadata on the disks: name a FILE");
  }

  /**
   * Has the leader restore the archive and compare it, and returns the state that it has tested.
   */
  public RecoveryReply.BackupInfo test() throws AshlarException {
    RecoveryReply.BackupInfo state = awaitCurrent();
    RecoveryReply.Archive before =
        admin.recovery(new RecoveryRequest.TestArchive(), RecoveryReply.Archive.class);
    RecoveryReply.Archive archive = before;
    while (archive.testing() && archive.problem().isEmpty()) {
      archive = next();
    }
    if (!archive.testProblem().isEmpty()) {
      throw new AshlarException(
          ErrorCode.CORRUPT,
          "The restore test failed: " + archive.testProblem() + ". See 'ashlar health'");
    }
    if (archive.testing() || archive.testedMs() == 0 || archive.testedMs() == before.testedMs()) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "The restore test was interrupted: see 'ashlar health', and run it again");
    }
    return state;
  }

  private RecoveryReply.Archive next() throws AshlarException {
    try {
      Thread.sleep(POLL_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, "Interrupted while waiting for the archive", e);
    }
    return admin.archive();
  }
}
