package dev.ashlar.host.admin;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.fsck.RollbackFindings;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.host.previous.PreviousRelease;
import dev.ashlar.maintenance.ArchiveWaits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Takes a cluster with older metadata back to normal: accepts that metadata, and purges the unknown
 * blocks if no file can need them. It can be repeated.
 */
public record RecoveryCompletion(AshlarFileSystem fs, Terminal terminal) {
  private static final Duration SERVERS_WAIT = Duration.ofSeconds(20);
  private static final Duration REPAIR_WAIT = Duration.ofSeconds(30);

  /** The masters may have to restore the archive, to find the later revocations and locks. */
  private static final Duration COMPARISON_WAIT = Duration.ofHours(2);

  private static final String AGAIN = ", and then run 'ashlar recover' again";

  public RecoveryReply.State state() throws AshlarException {
    return fs.admin().recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class);
  }

  /**
   * Whether a recovery has begun, and only {@link #run} is left. Fails for masters that were
   * started from an old copy, because accepting that would give up the newer state on the disks.
   */
  public static boolean isUnderWay(AshlarFileSystem fs) throws AshlarException {
    RecoveryReply.State state =
        fs.admin().recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class);
    if (!state.holdReason().isEmpty() && state.backupTimeMs() == 0) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The masters run with metadata that is older than the disks. Stop all of them, and run this command again to recover the newer state");
    }
    return state.retaining();
  }

  /**
   * @param beforeAccept runs once the lost changes have been listed
   * @return false if nothing was done, because disks that have answered since have a newer state
   */
  public boolean run(Confirmation beforeAccept)
      throws UsageException, IOException, InterruptedException {
    RecoveryReply.State begun = state();
    if (!begun.holdReason().isEmpty()) {
      var _ = Deadline.await(SERVERS_WAIT, () -> absentDisks().isEmpty());
      Retry retry = new Retry(RealWorld.INSTANCE, COMPARISON_WAIT);
      RollbackFindings.Changed changed = retry.call(() -> RollbackFindings.changed(fs));
      if (fs.admin().archive().ahead()) {
        print("The disks that answer now have a newer state than the masters.");
        return false;
      }
      changed.paths().forEach(path -> print("  loses its later changes: " + path));
      if (changed.incomplete()) {
        print("  and others, which cannot be listed");
      }
      beforeAccept.require("Give up all later changes, and resume writes?");
      print(
          retry
                  .call(() ->
                      decide(
                          begun,
                          new RecoveryRequest.AcceptRecovery(begun),
                          new RecoveryRequest.Accept()))
                  .replace(
                      ". Blocks that the metadata does not know are kept until 'ashlar metadata purge'",
                      "")
              + ".");
    } else if (begun.retaining()) {
      beforeAccept.require("Delete the blocks that the metadata does not know?");
    }
    RecoveryReply.State accepted = state();
    accepted.requireRecoveryOf(begun);
    String obstacle = accepted.retaining() ? tryPurge(accepted) : "";
    print(
        obstacle.isEmpty()
            ? "The cluster is writable, and all its files are complete."
            : "The cluster is writable, but keeps the blocks that its metadata does not know. "
                + obstacle
                + ".");
    return true;
  }

  private List<String> absentDisks() throws AshlarException {
    return fs.admin().inventory().disks().stream()
        .filter(disk -> !disk.mode().matches("removed|failed") && !disk.state().matches("up|full"))
        .map(disk -> disk.server() + ":" + disk.path())
        .toList();
  }

  /** Returns the operator's next step, or an empty string after the purge. */
  private String tryPurge(RecoveryReply.State begun) throws IOException, InterruptedException {
    List<String> absent = absentDisks();
    if (!absent.isEmpty()) {
      return "Bring back or remove the disks " + String.join(", ", absent) + AGAIN;
    }
    var _ =
        Deadline.await(REPAIR_WAIT, () -> fs.admin().status().redundancy().missingBlocks() == 0);
    try {
      var _ = purge(begun, false);
      return "";
    } catch (FailedException | AshlarException e) {
      return Program.explain(e).replace(", or use --force", "") + AGAIN;
    }
  }

  /** Returns the leader's message. */
  String purge(boolean force) throws IOException {
    return purge(state(), force);
  }

  private String purge(RecoveryReply.State begun, boolean force) throws IOException {
    if (!force) {
      RollbackFindings.requireCompleteFiles(fs, terminal);
    }
    replaceRecoveredBackup();
    return decide(
        begun, new RecoveryRequest.PurgeRecovery(begun, force), new RecoveryRequest.Purge(force));
  }

  /** Below feature level 8, a query just before the plain request checks the condition. */
  private String decide(RecoveryReply.State begun, RecoveryRequest guarded, RecoveryRequest plain)
      throws AshlarException {
    boolean mastersCheck = !PreviousRelease.ignoresRecoveryIdentity(fs.featureLevel());
    if (!mastersCheck) {
      state().requireRecoveryOf(begun);
    }
    return fs.admin().recovery(mastersCheck ? guarded : plain, MasterReply.Text.class).text();
  }

  /** Waits for the archive of the new timeline, because a purge deletes what it came from. */
  private void replaceRecoveredBackup() throws IOException {
    RecoveryReply.State state = state();
    try {
      if (state.retaining() && state.holdReason().isEmpty()) {
        var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
      }
    } catch (AshlarException e) {
      terminal
          .err()
          .println(
              "ashlar: warning: The disks may have no backup of the metadata, so make one with 'ashlar metadata backup FILE': "
                  + Terminal.harmless(String.valueOf(e.getMessage())));
    }
  }

  private void print(String line) {
    terminal.out().println(Terminal.harmless(line));
    terminal.out().flush();
  }
}
