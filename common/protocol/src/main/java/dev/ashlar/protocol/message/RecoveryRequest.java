package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.time.Duration;

/** Backup of the metadata, and the operator's decisions when it is older than the disks. */
public sealed interface RecoveryRequest extends MasterRequest.Recovery {
  /** Answered by {@link RecoveryReply.State}. */
  @Tag(1400)
  @Needs(Privilege.READ_ALL)
  record GetState() implements RecoveryRequest {}

  /** Continues from the present metadata. Answered by {@link MasterReply.Text}. */
  @Tag(1401)
  @Needs(Privilege.ADMIN)
  record Accept() implements RecoveryRequest {}

  /**
   * Allows deleting the blocks that the accepted metadata does not know. Answered by {@link
   * MasterReply.Text}.
   *
   * @param force even while files lack blocks
   */
  @Tag(1402)
  @Needs(Privilege.ADMIN)
  record Purge(boolean force) implements RecoveryRequest {}

  /**
   * An {@link Accept} that fails with CONFLICT if the masters have another recovery by now. It
   * needs feature level 8.
   *
   * @param seen the state on which the operator has decided
   */
  @Tag(8500)
  @Needs(Privilege.ADMIN)
  record AcceptRecovery(RecoveryReply.State seen) implements RecoveryRequest {}

  /** A {@link Purge} with the condition of {@link AcceptRecovery}. */
  @Tag(8501)
  @Needs(Privilege.ADMIN)
  record PurgeRecovery(RecoveryReply.State seen, boolean force) implements RecoveryRequest {}

  /**
   * Reads the next page of a consistent view, or the previous page again. Answered by {@link
   * RecoveryReply.BackupPage}.
   *
   * @param backup random id chosen by the caller
   * @param page from 0, which opens the view
   */
  @Tag(1403)
  @Needs(Privilege.OBSERVE)
  record ReadBackup(long backup, long page) implements RecoveryRequest {}

  /**
   * Sets how long a complete backup keeps its data. Does nothing if its pin has ended. Answered by
   * {@link MasterReply.Done}.
   *
   * @param pinMs 0 ends the pin
   */
  @Tag(3110)
  @Needs(Privilege.OBSERVE)
  record PinBackup(long backup, long pinMs) implements RecoveryRequest {
    public static final Duration DEFAULT = Duration.ofHours(24);
  }

  /** Answered by {@link RecoveryReply.Protection}. */
  @Tag(3112)
  @Needs(Privilege.READ_ALL)
  record GetProtection() implements RecoveryRequest {}

  /** Answered by {@link RecoveryReply.Changes}. */
  @Tag(4196)
  @Needs(Privilege.READ_ALL)
  record ListChanges() implements RecoveryRequest {}

  /** Answered by {@link RecoveryReply.Archive}. */
  @Tag(6606)
  @Needs(Privilege.READ_ALL)
  record GetArchive() implements RecoveryRequest {}

  /** Starts a restore test of the archive. Answered by {@link RecoveryReply.Archive}. */
  @Tag(6607)
  @Needs(Privilege.OBSERVE)
  record TestArchive() implements RecoveryRequest {}

  /** Answered by any master, also without a leader, with {@link RecoveryReply.MasterPosition}. */
  @Tag(6700)
  @Needs(Privilege.OBSERVE)
  record GetMasterPosition() implements RecoveryRequest {}

  /**
   * Reads the recovered state of a master that has not formed its cluster yet. Answered by {@link
   * RecoveryReply.RestoredPart}.
   *
   * @param backup as in {@link MasterReply.Introduced#restoredFrom}
   * @param file from 0
   */
  @Tag(6702)
  @Needs(Privilege.MASTER)
  record ReadRestored(String backup, int file, long offset) implements RecoveryRequest {}
}
