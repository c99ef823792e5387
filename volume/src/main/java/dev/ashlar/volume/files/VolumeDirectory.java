package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.migration.OldLink;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The directory of the volumes, or that directory in a snapshot. */
public record VolumeDirectory(AshlarFileSystem fs, World world, long inode) {
  private static final int PAGE_ENTRIES = 200;

  /** The entries whose names continue {@code prefix}, in order. */
  public List<MasterReply.Entry> entries(String prefix) throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    for (boolean more = true; more; ) {
      MasterReply.Entries page =
          fs.internal()
              .readdirCommitted(
                  inode, found.isEmpty() ? prefix : found.getLast().name(), PAGE_ENTRIES);
      for (MasterReply.Entry entry : page.entries()) {
        if (!entry.name().startsWith(prefix)) {
          return found;
        }
        found.add(entry);
      }
      more = page.more();
    }
    return found;
  }

  /** Whether the credentials have a uid, a path or a volume. */
  public boolean isLimited() {
    Credentials credentials = fs.credentials();
    return credentials != null && Caller.of(credentials.identity()).isRestricted();
  }

  /** The copy of a file's row. A file of an earlier release has none. */
  public Optional<VolumeLabel> label(long file) throws AshlarException {
    byte[] bytes =
        Calls.orNull(() -> fs.getxattr(file, VolumeLabel.ATTRIBUTE), ErrorCode.NO_ATTRIBUTE);
    try {
      return bytes == null
          ? Optional.empty()
          : Optional.of(RecordCodec.decode(VolumeLabel.class, bytes));
    } catch (DecodeException e) {
      throw new AshlarException(
          ErrorCode.CORRUPT, "The label of inode " + file + " cannot be decoded", e);
    }
  }

  /** The state of the log of a volume or a snapshot, unless it is one of an earlier release. */
  public Optional<LogState> content(long log) throws AshlarException {
    return label(log)
        .map(label ->
            label.volume() != null
                ? label.volume().content()
                : label.snapshot() != null ? label.snapshot().content() : null);
  }

  /**
   * The index and some lanes of a store; none if the directory does not have it.
   *
   * @param volume its links count in a directory of an earlier release
   * @param lanes null for a log of an earlier release
   * @param log the token of a frozen log that is wanted too; 0 for none
   */
  public List<VolumeReply.StoreFile> storeFiles(
      String volume, long store, int @Nullable [] lanes, long log) throws AshlarException {
    if (lanes != null && fs.featureLevel() >= FeatureLevel.VOLUME_ROWS) {
      return fs.internal()
          .commandChannel()
          .query(
              new VolumeRequest.FindStoreFiles(inode, store, lanes, log),
              VolumeReply.StoreFiles.class)
          .files();
    }
    return entries(OldLink.prefix(volume)).stream()
        .flatMap(entry -> OldLink.of(entry).stream())
        .map(OldLink::target)
        .filter(file ->
            file.row().store() == store
                && (file.row().kind() != StoreFileRow.Kind.LOG || file.row().number() == log))
        .toList();
  }
}
