package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.TreeCommand;
import java.io.IOException;
import java.util.List;

/**
 * Reads and changes the role that the masters record for a directory or a volume.
 *
 * @param volume empty for the directory itself, or the name of a volume in it
 */
public record SideRoles(AshlarFileSystem fs, long directory, String volume) {
  /** A {@link Replica} that is a volume. */
  public interface OfVolume {
    SideRoles roles() throws AshlarException;

    /**
     * Ends an unfinished transfer, and returns the volume to a snapshot although it is read-only.
     *
     * @param then runs before another transfer can begin
     */
    void revert(String snapshot, Calls.Action<IOException> then) throws IOException;
  }

  public static SideRoles of(AshlarFileSystem fs, long directory) {
    return new SideRoles(fs, directory, "");
  }

  /** Its own states, and those of the directories that contain it. */
  public List<ReplicaState> states() throws AshlarException {
    return fs.snapshots().replicas(directory, volume);
  }

  /** Whether the masters have kept others out since a transfer into it began. */
  public boolean isReceiving() throws AshlarException {
    return states().stream().anyMatch(ReplicaState::receiving);
  }

  /** Whether restoring a snapshot would only undo an unfinished transfer. */
  public boolean undoesTransfer(String snapshot) throws AshlarException {
    return states().stream()
        .anyMatch(state ->
            state.receiving()
                && (snapshot.equals(ReceiveMarker.NAME) || snapshot.equals(state.round())));
  }

  /** For the holders of a tree lock that are not its job, whom the masters would let through. */
  public void requireNoCopy() throws AshlarException {
    for (ReplicaState state : states()) {
      if (state.role().isReadOnly()) {
        throw new AshlarException(
            ErrorCode.PERMISSION,
            state.whyReadOnly(FeatureLevel.LATEST),
            ErrorReason.READ_ONLY_COPY,
            "");
      }
    }
  }

  public void demote(Replica.Point round, String job) throws AshlarException {
    submit(new TreeCommand.Demote(directory, entry(round.name()), job));
  }

  public void reinstate(ReplicaState demoted) throws AshlarException {
    submit(new TreeCommand.Reinstate(directory, entry(demoted.round())));
  }

  private String entry(String snapshot) {
    return volume.isEmpty() ? snapshot : volume + "@" + snapshot;
  }

  private void submit(TreeCommand command) throws AshlarException {
    var _ = fs.internal().commandChannel().submit(command, MasterReply.Done.class);
  }

  /** For a promotion that has got its lock: a faster one may have let clients write meanwhile. */
  public void requireNotPromoted() throws AshlarException {
    if (states().stream().noneMatch(state -> state.role().isReadOnly())) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "Another command has promoted it meanwhile; repeat this one to finish the rest");
    }
  }
}
