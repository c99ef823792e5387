package dev.ashlar.protocol.message;

import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import java.util.Locale;

/**
 * Describes the role and the progress of one directory or volume in a replication job, such as
 * being the copy as of a certain round.
 *
 * @param directory its path; empty for a volume
 * @param volume its name; empty for a directory
 * @param job the id in the names of its rounds; empty before the first one is complete
 * @param peer names the other side for people
 * @param round the snapshot of the last complete round, or empty
 * @param takenMs when the source took that snapshot, by its own clock
 * @param everyMs the interval of the rounds, or 0
 * @param receiving whether a transfer into the directory is unfinished, and has kept others out
 * @param siteJob the job for a site whose last complete round has it; or empty
 */
public record ReplicaState(
    String directory,
    String volume,
    Role role,
    String job,
    String peer,
    String round,
    long takenMs,
    long everyMs,
    boolean receiving,
    String siteJob) {
  /** The order is the stored format: append only. */
  public enum Role {
    /** It is in use, and may be copied. */
    SOURCE,
    /** Only its job can change it. */
    COPY,
    /** It was a copy, and has taken over. */
    PROMOTED,
    /** It was a source, and has handed over to its copy. Only a failback can change it. */
    DEMOTED;

    public boolean isReadOnly() {
      return this == COPY || this == DEMOTED;
    }

    /** Its name in commands, JSON and metrics. */
    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** The path of the directory, or of the volume's log. */
  public String path() {
    return volume.isEmpty() ? directory : VolumeFiles.DIRECTORY + "/" + volume;
  }

  /** The path of the directory, or the name of the volume. */
  public String name() {
    return directory + volume;
  }

  /** Names it for people. */
  public String title() {
    return volume.isEmpty() ? directory : "Volume " + volume;
  }

  public boolean isReadOnly() {
    return receiving || role.isReadOnly();
  }

  /** The command that lists what has changed since the last complete round. */
  public String listingCommand() {
    return volume.isEmpty()
        ? ShellWords.command("ashlar snapshot diff %s", directory + "@" + round)
        : ShellWords.command("ashlar volume diff %s %s", volume + "@" + round, volume);
  }

  /** The command that makes this side alone writable. */
  public String promoteCommand(int featureLevel) {
    return volume.isEmpty()
        ? ShellWords.commandAt(featureLevel, "ashlar promote %s", directory)
        : ShellWords.commandAt(featureLevel, "ashlar promote --volume %s", volume);
  }

  /** The reason and the remedy for a change that is refused. */
  public String whyReadOnly(int featureLevel) {
    String promote =
        !siteJob.isEmpty()
            ? ShellWords.commandAt(featureLevel, "ashlar replication promote %s", siteJob)
            : promoteCommand(featureLevel);
    return title()
        + switch (role) {
          case COPY ->
              " is a read-only copy"
                  + (peer.isEmpty() ? "" : " of " + peer)
                  + ": change the source, or let this side take over with "
                  + promote;
          case DEMOTED ->
              " is read-only, because its copy "
                  + peer
                  + " has taken over: use that, or fail back. "
                  + (siteJob.isEmpty()
                      ? "To use both sides although they will differ, run "
                      : "To use this site without the changes there, which makes that one read-only, run ")
                  + promote;
          case SOURCE, PROMOTED ->
              " is read-only until a transfer into it has finished: wait for it, or see 'ashlar health' if it was abandoned";
        };
  }
}
