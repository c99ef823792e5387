package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.UnfinishedLog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.BaseNotice;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.log.LogBase;
import java.util.List;
import java.util.Optional;

/** Makes the log of a clone or a rollback from a snapshot. */
public record LogDerivation(Catalog catalog) {
  private static final int ATTEMPTS = 3;
  private static final List<String> VOLUME_ATTRIBUTES =
      List.of(Catalog.ORIGIN, Catalog.MANAGER, Catalog.RENAMED_FROM, OutgrownPolicies.CHOSEN_XATTR);

  /**
   * Copies a log to a temporary file, and gives its volume the store that the log needs. The copy
   * of a snapshot is a few rows after {@link Catalog#awaitAbsorbed}.
   *
   * @param inode the log that the source had when the command began
   * @return the inode of the copy
   */
  public long derive(VolumeRef source, long inode, VolumeRef volume, UnfinishedLog file)
      throws AshlarException {
    long copy = copy(source, inode, file);
    // The copy shares the only chunk of an absorbed snapshot, so it needs the same record.
    long bytes = catalog.fs.getattr(copy).size();
    Optional<BaseNotice> recorded =
        LogHead.isStub(bytes)
            ? BaseNotice.readState(catalog.fs, new Inode(inode), bytes)
            : Optional.empty();
    LogBase base =
        Calls.orElse(
            () -> LogHead.read(catalog.fs, catalog.world, copy).base(),
            recorded.map(BaseNotice::base).orElse(LogBase.NONE),
            ErrorCode.DATA_LOST);
    catalog.storeLinks(volume).provide(copy, base, catalog.directoryWith(source), source.volume());
    if (recorded.isPresent() && catalog.fs.getattr(copy).size() == bytes) { // else it was rebound
      Calls.attempt(
          () -> BaseNotice.repeating(base, recorded.get().volumeBytes()).write(catalog.fs, copy),
          ErrorCode.NO_SPACE);
    }
    if (!source.volume().equals(volume.volume())) {
      noteSharing(source, copy);
    }
    return copy;
  }

  /** Records on both sides what the logs share. A full cluster must not prevent the clone. */
  private void noteSharing(VolumeRef source, long copy) throws AshlarException {
    long bytes = catalog.fs.getattr(copy).size();
    catalog.setAttribute(copy, Catalog.ORIGIN_BYTES, Long.toString(bytes));
    if (!LogHead.isStub(bytes)) {
      Calls.attempt(
          () ->
              new SharedLog(catalog, catalog.get(source.withoutSnapshot()).inode())
                  .noteCloned(bytes),
          ErrorCode.NOT_FOUND,
          ErrorCode.PERMISSION,
          ErrorCode.NO_SPACE);
    }
  }

  /**
   * The store keeps a base only while some file has it. The source must therefore still be the same
   * when the copy has appeared.
   */
  public long copy(VolumeRef source, long inode, UnfinishedLog file) throws AshlarException {
    StageOptions options = StageOptions.DEFAULT.withMode(Catalog.FILE_MODE).withReplace(false);
    for (int attempt = 1; ; attempt++) {
      Attr before = catalog.requireSame(source, inode);
      long copy = catalog.fs.cloneFile(before.inode(), file.directory, file.name, options).inode();
      if (catalog.requireSame(source, inode).version() == before.version()) {
        return copy;
      }
      if (attempt == ATTEMPTS) {
        throw new AshlarException(
            ErrorCode.CONFLICT, source.title() + " keeps changing while it is copied; try again");
      }
      catalog.fs.unlink(file.directory, file.name);
    }
  }

  /** Gives a log that replaces another the attributes that belong to the volume. */
  void passOn(long old, long successor) throws AshlarException {
    catalog.copyAttributes(old, successor, VOLUME_ATTRIBUTES);
    new SharedLog(catalog, old).passOn(successor);
  }
}
