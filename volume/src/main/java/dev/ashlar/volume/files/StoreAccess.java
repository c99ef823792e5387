package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.migration.OldAttributes;
import dev.ashlar.volume.store.StoreImage;
import java.util.List;
import java.util.Optional;

/**
 * The way from the log of a volume or a snapshot to the store that has its base.
 *
 * @param volume the name of the volume
 */
public record StoreAccess(VolumeDirectory directory, String volume, long log) {
  /** Lists the files of a store as they are now. */
  @FunctionalInterface
  public interface Listing {
    List<VolumeReply.StoreFile> list() throws AshlarException;
  }

  /**
   * The files that a base of the log needs. Fails with VERSION_GONE unless the masters know the log
   * to have that base, because its writer can name any state of the store in a footer.
   */
  public Listing filesOf(LogBase base) throws AshlarException {
    LogState content = content().orElse(null);
    if (content != null && !content.permits(base.store(), base.epoch().id())) {
      throw StoreImage.released();
    }
    return () -> {
      List<VolumeReply.StoreFile> files =
          directory.storeFiles(volume, base.store(), content == null ? null : content.lanes(), 0);
      // The log may have been converted since.
      LogState converted = files.isEmpty() && content == null ? content().orElse(null) : null;
      return converted != null
          ? directory.storeFiles(volume, base.store(), converted.lanes(), 0)
          : files;
    };
  }

  /** Fails with VERSION_GONE if the log has been removed. */
  public Optional<LogState> content() throws AshlarException {
    try {
      return directory.content(log);
    } catch (AshlarException e) {
      throw e.isMissing(log)
          ? new AshlarException(
              ErrorCode.VERSION_GONE,
              "The volume or snapshot was removed or replaced",
              e.reason(),
              e.argument())
          : e;
    }
  }

  /** A frozen log of the store. */
  public Optional<Attr> frozenLog(long store, long token) throws AshlarException {
    return directory
        .storeFiles(volume, store, content().isPresent() ? new int[0] : null, token)
        .stream()
        .filter(file -> file.row().kind() == StoreFileRow.Kind.LOG)
        .map(VolumeReply.StoreFile::file)
        .findAny();
  }

  /**
   * The newest base that is recorded outside the log, if it describes a state of a log of this
   * length.
   */
  Optional<BaseSource.RecordedBase> recordedBase(long logBytes) throws AshlarException {
    Optional<LogState> content = content();
    Optional<BaseSource.RecordedBase> recorded =
        content.isPresent()
            ? content.map(state ->
                new BaseSource.RecordedBase(LogBase.of(state.newest()), state.volumeBytes()))
            : new OldAttributes(directory.fs(), log)
                .notice()
                .map(notice ->
                    new BaseSource.RecordedBase(LogBase.of(notice.base()), notice.volumeBytes()));
    return recorded.filter(found ->
        found.base().hasData()
            && found.volumeBytes() > 0
            && found.base().floor() >= 0
            && found.base().floor() <= logBytes / BLOCK_BYTES);
  }

  /** Fails with NOT_GRANTED while limited credentials lack the grants of the log's volume. */
  void checkGrants(long store) throws AshlarException {
    AshlarFileSystem fs = directory.fs();
    if (directory.isLimited() && fs.featureLevel() >= FeatureLevel.VOLUME_ROWS) {
      var _ =
          fs.internal()
              .commandChannel()
              .query(new VolumeRequest.CheckGrants(log, store), MasterReply.Done.class);
    }
  }

  /** Asks the job for the grants without which limited credentials cannot read a foreign lane. */
  void requestGrants(long store) throws AshlarException {
    var _ =
        directory
            .fs()
            .internal()
            .commandChannel()
            .submit(new AttachmentCommand.RequestGrants(store), MasterReply.Done.class);
  }
}
