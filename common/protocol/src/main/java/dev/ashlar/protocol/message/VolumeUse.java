package dev.ashlar.protocol.message;

import java.util.List;

/**
 * The part of a volume's state that concerns only its running processes, and so is in no label.
 * Fields may only be appended.
 *
 * @param moving whether the masters are renaming the files of its snapshots
 * @param previousRelease whether a gateway from before its conversion may still serve it
 */
public record VolumeUse(
    Writer writer, Lease lease, Pressure pressure, boolean moving, boolean previousRelease) {

  public static final VolumeUse NONE =
      new VolumeUse(Writer.NONE, Lease.NONE, Pressure.NONE, false, false);

  /**
   * Who has written last, and has not left.
   *
   * @param attachment 0 for none
   * @param clients those of the attachment that can be fenced
   */
  public record Writer(long attachment, List<String> clients) {
    public static final Writer NONE = new Writer(0, List.of());
  }

  /**
   * The latest lease of the log, which may have ended.
   *
   * @param process describes its holder
   * @param cleaning whether the holder changes no content, and gives way to every other
   */
  public record Lease(long epoch, String process, boolean cleaning) {
    public static final Lease NONE = new Lease(0, "", false);
  }

  /** How hard the job works to free space in the store. Append only. */
  public enum Pressure {
    NONE,
    /** The cluster is short of space, and some is about to be freed. */
    RECLAIMING,
    /** Garbage is made faster than it is removed. */
    OVERLOADED
  }

  public VolumeUse with(Writer next) {
    return new VolumeUse(next, lease, pressure, moving, previousRelease);
  }

  public VolumeUse with(Lease next) {
    return new VolumeUse(writer, next, pressure, moving, previousRelease);
  }

  public VolumeUse with(Pressure next) {
    return new VolumeUse(writer, lease, next, moving, previousRelease);
  }

  public VolumeUse withMoving(boolean next) {
    return new VolumeUse(writer, lease, pressure, next, previousRelease);
  }

  public VolumeUse withPreviousRelease(boolean next) {
    return new VolumeUse(writer, lease, pressure, moving, next);
  }
}
