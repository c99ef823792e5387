package dev.ashlar.protocol.message;

import org.jspecify.annotations.Nullable;

/**
 * A volume. Fields may only be appended.
 *
 * @param name the name that it has, had or is going to get
 * @param log the inode of its log, which changes when the volume gets other content
 * @param origin null unless it is a clone
 * @param removal null unless it is removed
 * @param transfer null unless it is a draft that receives a snapshot
 */
public record VolumeRow(
    long id,
    String name,
    State state,
    long log,
    LogState content,
    Settings settings,
    @Nullable Origin origin,
    @Nullable Removal removal,
    @Nullable Transfer transfer) {
  public static final long MAX_BYTES = 64L << 40;

  /** The order is the stored format: append only. */
  public enum State {
    LIVE,
    /** A command is filling it, and will then publish it under its name. */
    DRAFT,
    /** It can still be brought back. */
    REMOVED,
    /** The masters are deleting its snapshots. */
    DELETING
  }

  /**
   * @param manager the program that manages the volume; empty for none
   * @param sharedWriting whether several clients of NBD gateways may write it
   * @param requestedBytes the size to which its writer is to grow it; 0 for none
   */
  public record Settings(String manager, boolean sharedWriting, long requestedBytes) {}

  /**
   * The snapshot that a clone was made from.
   *
   * @param volume the id of its volume; 0 if that is unknown
   * @param volumeName the name of that volume, which counts once it no longer exists
   */
  public record Origin(long volume, String volumeName, String snapshot) {}

  /**
   * Of all credentials with a volume limit, only those that removed a volume still cover it.
   *
   * @param remover the name of those credentials; empty if they had no such limit
   * @param revokedUntilMs the revocation of that name at the time. A later one ends their access
   * @param schedule the suspended row of its snapshot schedule; empty for none
   */
  public record Removal(
      long timeMs, String remover, String limit, long revokedUntilMs, byte[] schedule) {}

  /**
   * @param offset all of the transfer below this offset of the volume is durable
   */
  public record Transfer(long id, long offset) {
    public static final Transfer NONE = new Transfer(0, 0);
  }

  /** A volume that is neither removed nor being received. */
  public static VolumeRow of(
      long id,
      String name,
      State state,
      long log,
      LogState content,
      Settings settings,
      @Nullable Origin origin) {
    return new VolumeRow(id, name, state, log, content, settings, origin, null, null);
  }

  /** The id by which users tell removed volumes of one name apart. */
  public String printedId() {
    return "%012x".formatted(id);
  }

  public VolumeRow withLog(long inode, LogState next) {
    return new VolumeRow(id, name, state, inode, next, settings, origin, removal, transfer);
  }

  public VolumeRow withSettings(Settings next) {
    return new VolumeRow(id, name, state, log, content, next, origin, removal, transfer);
  }

  public VolumeRow withOrigin(@Nullable Origin next) {
    return new VolumeRow(id, name, state, log, content, settings, next, removal, transfer);
  }

  public VolumeRow withTransfer(@Nullable Transfer next) {
    return new VolumeRow(id, name, state, log, content, settings, origin, removal, next);
  }

  public VolumeRow movedTo(String nextName, State nextState, @Nullable Removal nextRemoval) {
    return new VolumeRow(
        id, nextName, nextState, log, content, settings, origin, nextRemoval, null);
  }
}
