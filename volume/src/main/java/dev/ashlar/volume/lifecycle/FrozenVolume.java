package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.DamagedLog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.files.OpenFile;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.PinnedStore;
import dev.ashlar.volume.files.StoreAccess;
import dev.ashlar.volume.lease.RowDraft;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.StoreImage;
import java.util.List;
import java.util.Objects;

/**
 * A volume, or one of its snapshots, in the snapshot of a directory. The live store may release its
 * base at any time, so a copy of it gets a copy of the store that lies beside it. No data is
 * copied.
 */
record FrozenVolume(Catalog catalog, VolumeRef name, Attr file) {
  private static final long MEMORY_BYTES = 64 << 20;

  void copyTo(RowDraft draft) throws AshlarException {
    StoreAccess access = catalog.access(name, file.inode());
    LogBase base;
    try (PinnedLog log = Bases.pinLog(access)) {
      base = new DamagedLog(log).base();
    }
    LogBase copied = base.hasData() ? copyStore(access, base, draft.row().id()) : base;
    try (OpenFile target =
        new OpenFile(catalog.fs, draft.acquire(AttachmentCommand.Purpose.WRITE).handle())) {
      VolumeConfig config = VolumeConfig.offline(catalog.world, MEMORY_BYTES);
      if (file.size() == 0) {
        long bytes = access.content().orElseThrow().volumeBytes();
        var _ = Volume.create(target, bytes, config, base.hasData() ? copied : LogBase.NONE);
      } else {
        target.shareAll(file);
        if (base.hasData()) {
          Volume.open(target, config).layering().rebase(copied);
        }
      }
    }
  }

  /** Returns the same state in the new store. */
  private LogBase copyStore(StoreAccess access, LogBase base, long draft) throws AshlarException {
    if (access.directory().isLimited()) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          name.title()
              + " is part of the snapshot of a directory, and its store may have the data of other volumes; use credentials without limits, or 'ashlar volume export'");
    }
    if (!PinnedStore.readRoot(access, base).keeps(base.epoch())) {
      throw StoreImage.released();
    }
    List<VolumeReply.StoreFile> files = access.filesOf(base).list();
    long volume =
        access
            .directory()
            .label(file.inode())
            .map(label ->
                label.volume() != null
                    ? label.volume().id()
                    : label.snapshot() != null ? label.snapshot().volume() : 0L)
            .orElse(0L);
    VolumeRow changed = null;
    for (VolumeReply.StoreFile each : files) {
      boolean own =
          volume != 0
              && access
                  .directory()
                  .label(each.file().inode())
                  .map(VolumeLabel::storeFile)
                  .filter(row -> row.volume() == volume)
                  .isPresent();
      FileHandle staged =
          catalog
              .fs
              .internal()
              .open(
                  new Command.Stage(
                      catalog.directory(), 0600, 0, 0, each.file().policy(), 0, new long[0]));
      try {
        catalog.fs.internal().share(each.file(), staged);
        changed =
            catalog.change(
                new VolumeCommand.AddCopiedFile(
                    draft,
                    staged.inode(),
                    each.row().kind(),
                    each.row().number(),
                    own,
                    base.toRow(),
                    0,
                    each.equals(files.getLast())));
      } finally {
        catalog.fs.abort(staged);
      }
    }
    return LogBase.of(Objects.requireNonNull(changed).content().base());
  }
}
