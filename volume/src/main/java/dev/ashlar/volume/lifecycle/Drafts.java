package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.AbsorptionWait;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lease.Draft;
import dev.ashlar.volume.lease.RowDraft;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.previous.FileDraft;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Makes the drafts that commands fill. Thread-safe.
 *
 * @param manager is assigned the new volumes; may be empty
 */
public record Drafts(Leases leases, String manager) {
  private static final int ATTEMPTS = 3;

  /** Discards a draft unless it has been published. */
  public record Scope(Draft draft) implements AutoCloseable {
    @Override
    public void close() throws AshlarException {
      draft.discard();
    }
  }

  private Catalog catalog() {
    return leases.catalog();
  }

  /**
   * @param policy empty for that of the source, or else for the default
   */
  public VolumeCommand.Spec spec(VolumeRef name, String policy) throws AshlarException {
    var _ = catalog().directory();
    CommandChannel channel = catalog().fs.internal().commandChannel();
    return new VolumeCommand.Spec(
        name.volume(), policy, manager, null, channel.uid(), channel.gid());
  }

  /**
   * A draft with an empty log, which the caller formats.
   *
   * @param receives whether it takes the place of the volume's unfinished transfer
   */
  public Draft blank(VolumeCommand.Spec spec, boolean receives) throws AshlarException {
    return catalog().hasRows()
        ? create(spec, null, receives, null)
        : FileDraft.create(leases.holder(), spec, 0, receives);
  }

  private RowDraft create(
      VolumeCommand.Spec spec, @Nullable Attr source, boolean receives, @Nullable LogBase only)
      throws AshlarException {
    return new RowDraft(
        leases.holder(),
        catalog()
            .change(
                new VolumeCommand.CreateDraft(
                    spec,
                    source == null ? null : new ExtentRequest.Pin(source.inode(), source.version()),
                    receives ? VolumeRow.Transfer.NONE : null,
                    only == null ? null : only.toRow())));
  }

  /**
   * A draft that shares the log of a volume or a snapshot, which includes its overwritten blocks
   * unless it has been absorbed.
   *
   * @param log the one that the source had when the command began
   */
  public Draft copy(VolumeRef source, long log, VolumeCommand.Spec spec, boolean receives)
      throws AshlarException {
    return copy(source, log, spec, receives, null);
  }

  /** Copies a volume that is to return to an earlier state, and so must take no later base. */
  Draft copyOver(VolumeRef volume, long log, LogBase base) throws AshlarException {
    return copy(volume, log, spec(volume, ""), false, base);
  }

  private Draft copy(
      VolumeRef source, long log, VolumeCommand.Spec spec, boolean receives, @Nullable LogBase only)
      throws AshlarException {
    // The job may absorb the source meanwhile.
    return Retry.times(
        ATTEMPTS,
        e -> e.code() == ErrorCode.VERSION_GONE,
        () -> {
          Attr file = catalog().requireSame(source, log);
          return catalog().hasRows()
              ? copyWithRow(source, file, spec, receives, only)
              : copyFile(source, file, spec, receives);
        });
  }

  private Draft copyWithRow(
      VolumeRef source,
      Attr file,
      VolumeCommand.Spec spec,
      boolean receives,
      @Nullable LogBase only)
      throws AshlarException {
    boolean frozen = SnapshotIds.isFrozen(file.inode());
    if (!frozen) {
      var _ = catalog().requireRow(source, file.inode());
    }
    RowDraft draft =
        create(
            frozen && spec.policy().isEmpty()
                ? new VolumeCommand.Spec(
                    spec.name(),
                    file.policy(),
                    spec.manager(),
                    spec.origin(),
                    spec.uid(),
                    spec.gid())
                : spec,
            frozen ? null : file,
            receives,
            only);
    try {
      if (frozen) {
        new FrozenVolume(catalog(), source, file).copyTo(draft);
      } else if (file.size() > 0) {
        FileHandle target = draft.acquire(AttachmentCommand.Purpose.WRITE).handle();
        try {
          catalog().fs.internal().share(file, target);
        } finally {
          catalog().fs.abort(target);
        }
      }
      new SharedLog(catalog(), draft.log()).noteCloned(file.size());
      return draft;
    } catch (AshlarException | RuntimeException e) {
      draft.discard();
      throw e;
    }
  }

  private Draft copyFile(VolumeRef source, Attr file, VolumeCommand.Spec spec, boolean receives)
      throws AshlarException {
    if (!source.volume().equals(spec.name()) || SnapshotIds.isFrozen(file.inode())) {
      throw Catalog.needsUpgrade("A copy of another volume, or from the snapshot of a directory,");
    }
    Draft draft = FileDraft.create(leases.holder(), spec, file.inode(), receives);
    // The store keeps a base only while some file has it.
    if (catalog().requireSame(source, file.inode()).version() != file.version()) {
      draft.discard();
      throw new AshlarException(
          ErrorCode.VERSION_GONE, source.title() + " keeps changing while it is copied; try again");
    }
    return draft;
  }

  /** The draft of a volume's unfinished transfer, and how far that has come. */
  public record Unfinished(Draft draft, VolumeRow.Transfer position) {}

  public Optional<Unfinished> unfinished(VolumeRef name) throws AshlarException {
    Attr marker = catalog().find(new VolumeRef(name.volume(), ReceiveMarker.NAME)).orElse(null);
    if (marker == null) {
      return Optional.empty();
    }
    if (!catalog().hasRows()) {
      return Optional.of(
          new Unfinished(
              FileDraft.resume(leases.holder(), name, marker.inode()),
              FileDraft.position(catalog().fs, marker.inode())));
    }
    return catalog()
        .row(marker.inode())
        .map(VolumeReply.Volume::row)
        .flatMap(row ->
            Optional.ofNullable(row.transfer())
                .map(position -> new Unfinished(new RowDraft(leases.holder(), row), position)));
  }

  /**
   * Waits until another volume can get a snapshot without the overwritten blocks in its log, and
   * returns whether that is so. Fails instead of returning false if credentials could read those
   * blocks.
   */
  public boolean awaitShareable(VolumeRef snapshot, long log) throws AshlarException {
    if (catalog().fs.credentials() == null) {
      return new AbsorptionWait(catalog(), log).briefly(() -> isAbsorbed(snapshot, log));
    }
    requireAbsorbed(snapshot, log, snapshot);
    return true;
  }

  private boolean isAbsorbed(VolumeRef snapshot, long log) throws AshlarException {
    return catalog().requireSame(snapshot, log).size() == 0;
  }

  /**
   * @param shown the snapshot with the same content that the user has named
   */
  void requireAbsorbed(VolumeRef snapshot, long log, VolumeRef shown) throws AshlarException {
    if (isAbsorbed(snapshot, log)) {
      return;
    }
    if (LogHead.isDamaged(catalog().access(snapshot, log))) {
      throw damaged(shown);
    }
    if (!new AbsorptionWait(catalog(), log).patiently(() -> isAbsorbed(snapshot, log))) {
      throw new AshlarException(
          ErrorCode.TIMEOUT,
          "%s has yet to be processed by the job %s; try again, or see 'ashlar health'. If it is damaged, %s"
              .formatted(shown.title(), Catalog.JOB, rescue(shown)),
          ErrorReason.NOT_ABSORBED,
          "");
    }
  }

  /** The job cannot separate the blocks that a damaged log shows from its overwritten ones. */
  static AshlarException damaged(VolumeRef snapshot) {
    return new AshlarException(
        ErrorCode.DATA_LOST,
        snapshot.title() + " is damaged, so it cannot be cloned; " + rescue(snapshot));
  }

  private static String rescue(VolumeRef snapshot) {
    return "save its readable part with "
        + ShellWords.command("ashlar volume export --skip-errors %s FILE", snapshot)
        + ", and then run 'ashlar volume import FILE NEW --format raw'";
  }
}
