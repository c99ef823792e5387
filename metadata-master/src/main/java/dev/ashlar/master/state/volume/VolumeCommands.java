package dev.ashlar.master.state.volume;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.content.Freezing;
import dev.ashlar.master.state.content.WriteAdmission;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.previous.PreviousGateways;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Applies the {@link VolumeCommand}s. */
public final class VolumeCommands {
  private static final Pattern MANAGER = Pattern.compile("[\\w.:/+@-]{0,200}");

  private final Changes c;
  private final DirectoryEntries names;
  private final VolumeTable volumes;
  private final RowWriter rows;
  private final Freezing files;
  private final VolumeMoves moves;

  public VolumeCommands(Changes c, DirectoryEntries names) {
    this.c = c;
    this.names = names;
    volumes = new VolumeTable(c);
    rows = new RowWriter(c);
    files = new Freezing(c, names);
    moves = new VolumeMoves(c, names);
  }

  public Message apply(VolumeCommand command) {
    return new VolumeReply.Changed(
        switch (command) {
          case VolumeCommand.CreateVolume m -> create(m);
          case VolumeCommand.CloneVolume m -> cloneSnapshot(m);
          case VolumeCommand.CreateDraft m -> createDraft(m);
          case VolumeCommand.SaveTransfer m -> saveTransfer(m);
          case VolumeCommand.PublishDraft m -> publish(m);
          case VolumeCommand.RollBackVolume m -> rollBack(m);
          case VolumeCommand.RenameVolume m -> moves.rename(m);
          case VolumeCommand.RemoveVolume m -> moves.remove(m);
          case VolumeCommand.ConfigureVolume m -> configure(m);
          case VolumeCommand.NoteSharing m -> noteSharing(m);
          case VolumeCommand.AddCopiedFile m -> new StoreCommands(c, names).addCopiedFile(m);
        });
  }

  private VolumeRow store(VolumeRow volume) {
    rows.put(volume);
    return volume;
  }

  private VolumeRow create(VolumeCommand.CreateVolume m) {
    if (m.bytes() <= 0 || m.bytes() > VolumeRow.MAX_BYTES) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A volume must be larger than 0 and at most 64 TiB, not " + m.bytes() + " bytes");
    }
    return add(m.spec(), newRow(m.spec(), VolumeRow.State.LIVE, LogState.blank(m.bytes())), 0);
  }

  private VolumeRow cloneSnapshot(VolumeCommand.CloneVolume m) {
    VolumeSnapshotRow snapshot = volumes.existingSnapshot(m.snapshot());
    VolumeRow source = volumes.existing(snapshot.volume());
    VolumeRow.Origin origin =
        Objects.requireNonNullElse(
            m.spec().origin(), new VolumeRow.Origin(source.id(), source.name(), snapshot.name()));
    return add(
        m.spec(),
        newRow(m.spec(), VolumeRow.State.LIVE, absorbed(snapshot)).withOrigin(origin),
        source.log());
  }

  /** The state of an empty log that has the content of a snapshot. */
  private LogState absorbed(VolumeSnapshotRow snapshot) {
    if (Inodes.existing(c, snapshot.id()).attr().size() > 0) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          ErrorReason.NOT_ABSORBED,
          "",
          "The snapshot " + snapshot.name() + " has yet to be absorbed");
    }
    return snapshot.content().emptied();
  }

  private VolumeRow createDraft(VolumeCommand.CreateDraft m) {
    ExtentRequest.Pin source = m.source();
    LogState content = LogState.blank(VolumeRow.MAX_BYTES);
    if (source != null) {
      content = volumes.content(source.inode());
      Attr file = Inodes.existing(c, source.inode()).attr();
      if (file.version() != source.version()) {
        throw Refusal.versionGone(source.inode(), source.version());
      }
      content = file.size() == 0 ? content.emptied() : content;
      if (m.only() != null && content.announced() != null && !content.baseUnknown()) {
        LogState.Base base = m.only().equals(content.announced()) ? m.only() : content.base();
        content =
            new LogState(
                base,
                null,
                false,
                content.volumeBytes(),
                0,
                content.sharedBytes(),
                content.lanes());
      }
    }
    if (m.transfer() != null) {
      Command.Unlink earlier =
          new Command.Unlink(volumes.directory(), m.spec().name() + "@" + ReceiveMarker.NAME);
      EntryRow stray =
          moves.tryUnlink(earlier)
              ? null
              : Inodes.entryIfValid(c, earlier.parent(), earlier.name());
      if (stray != null
          && stray.type() == FileType.FILE
          && volumes.file(stray.inode()) == null) { // from before the conversion
        ProtectionGuard.requireRemovable(
            c, new ProtectionRow.Target(earlier.parent(), earlier.name()));
        ObjectLocks.requireUnlocked(c, stray.inode());
        names.remove(earlier.parent(), earlier.name(), stray);
      }
    }
    return add(
        m.spec(),
        newRow(m.spec(), VolumeRow.State.DRAFT, content).withTransfer(m.transfer()),
        source == null ? 0 : source.inode());
  }

  /** A row that has no log yet. */
  private VolumeRow newRow(VolumeCommand.Spec spec, VolumeRow.State state, LogState content) {
    if (volumes.head().suspended()) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          VolumeFiles.DIRECTORY
              + " has received a transfer, and the job volume-cleaner has yet to take its volumes over; see 'ashlar health'");
    }
    if (state == VolumeRow.State.LIVE) {
      moves.requireFree(spec.name());
    } else if (!SnapshotNames.isValid(spec.name())) {
      throw new Refusal(ErrorCode.INVALID, "The name of a volume " + SnapshotNames.RULE);
    }
    VolumeRow.Origin origin = spec.origin();
    if (origin != null
        && !(SnapshotNames.isValid(origin.volumeName())
            && SnapshotNames.isValid(origin.snapshot()))) {
      throw new Refusal(ErrorCode.INVALID, "The name of an origin " + SnapshotNames.RULE);
    }
    return VolumeRow.of(
        c.counters().nextInode(),
        spec.name(),
        state,
        0,
        content,
        requireValid(new VolumeRow.Settings(spec.manager(), false, 0)),
        origin);
  }

  /**
   * @param source the file whose policy it gets unless it names one; 0 for the default
   */
  private VolumeRow add(VolumeCommand.Spec spec, VolumeRow volume, long source) {
    var _ = Inodes.directory(c, volumes.directory());
    boolean inherits = spec.policy().isEmpty() && source != 0;
    long log =
        files.addFile(
            VolumeFiles.nameOf(volume),
            spec.uid(),
            spec.gid(),
            inherits ? Inodes.existing(c, source).attr().policy() : spec.policy());
    if (inherits) {
      copyChoice(Objects.requireNonNull(volumes.ofFile(source)).log(), log);
    } else if (!spec.policy().isEmpty()) {
      c.put(Inodes.xattrKey(log, OutgrownPolicies.CHOSEN_XATTR), new byte[] {1});
    }
    if (volume.state() == VolumeRow.State.LIVE) {
      Schedules.restore(c, volumes.directory(), volume.name(), new byte[0]);
    }
    return store(volume.withLog(log, volume.content()));
  }

  /** Passes on whether someone has chosen the policy of a log. */
  private void copyChoice(long from, long to) {
    byte[] chosen = c.bytes(Inodes.xattrKey(from, OutgrownPolicies.CHOSEN_XATTR));
    if (chosen == null) {
      c.delete(Inodes.xattrKey(to, OutgrownPolicies.CHOSEN_XATTR));
    } else {
      c.put(Inodes.xattrKey(to, OutgrownPolicies.CHOSEN_XATTR), chosen);
    }
  }

  private VolumeRow existingDraft(long id) {
    return volumes.require(id, volumes.existing(id).log(), VolumeRow.State.DRAFT);
  }

  private VolumeRow saveTransfer(VolumeCommand.SaveTransfer m) {
    VolumeRow draft = existingDraft(m.draft());
    if (draft.transfer() == null) {
      throw new Refusal(ErrorCode.INVALID, "The draft receives no transfer");
    }
    return store(draft.withTransfer(m.transfer()));
  }

  private VolumeRow publish(VolumeCommand.PublishDraft m) {
    VolumeRow draft = existingDraft(m.draft());
    new ReplicaGuard(c).requireChangeable(volumes.directory(), draft.name());
    endOwnLease(draft.log());
    new WriteAdmission(c).requireUnleased(draft.log());
    VolumeRow volume;
    if (m.log() == 0) {
      moves.requireFree(draft.name());
      volume = moves.move(draft, draft.movedTo(draft.name(), VolumeRow.State.LIVE, null));
      Schedules.restore(c, volumes.directory(), volume.name(), new byte[0]);
    } else {
      VolumeRow old = volumes.ofEntry(draft.name());
      if (old == null || old.log() != m.log() || !volumes.snapshots(draft.id(), 0, 1).isEmpty()) {
        throw VolumeTable.changed("'" + draft.name() + "' was removed, renamed or replaced");
      }
      endOwnLease(old.log());
      new StoreTable(c).filesOf(draft.id()).forEach(file -> rows.put(file.ownedBy(old.id(), "")));
      rows.delete(draft);
      volume = replaceLog(old, draft.log(), draft.content(), m.keep());
      // It may see other blocks now.
      c.delete(Table.GRANT_STATES.key(volume.id(), draft.content().newest().store()));
    }
    VolumeCommand.Received received = m.received();
    if (received != null) {
      var _ =
          files.snapshot(
              volume,
              received.name(),
              false,
              new VolumeSnapshotRow.Receipt(received.guid(), c.nowNs()));
    }
    return volume;
  }

  private void endOwnLease(long log) {
    LeaseRow lease = c.lease(log);
    if (lease != null && lease.client() == c.owner().client() && Journals.openOf(c, log) == null) {
      new LeaseTable(c).end(log);
    }
  }

  private VolumeRow rollBack(VolumeCommand.RollBackVolume m) {
    VolumeRow volume = volumes.require(m.volume(), m.log(), VolumeRow.State.LIVE);
    VolumeSnapshotRow snapshot = volumes.existingSnapshot(m.snapshot());
    if (snapshot.volume() != volume.id()) {
      throw new Refusal(ErrorCode.INVALID, "A volume can return only to a snapshot of its own");
    }
    new ReplicaGuard(c).requireChangeable(volumes.directory(), volume.name());
    LogState content = absorbed(snapshot);
    Attr old = Inodes.existing(c, volume.log()).attr();
    long log =
        files.addFile(
            VolumeFiles.nameOf(volume.movedTo("", VolumeRow.State.DRAFT, null)),
            old.uid(),
            old.gid(),
            old.policy());
    return replaceLog(volume, log, content, m.keep());
  }

  private VolumeRow replaceLog(
      VolumeRow volume, long log, LogState content, VolumeCommand.@Nullable Keep keep) {
    new Writers(c, names, volume).takeOver();
    if (keep != null) {
      new WriteAdmission(c).requireUnleased(volume.log());
      var _ = files.snapshot(volume, keep.name(), keep.safety(), null);
    }
    Attr old = Inodes.existing(c, volume.log()).attr();
    var _ =
        new Attributes(c)
            .set(
                new Command.SetAttr(
                    log,
                    Command.SetAttr.MODE | Command.SetAttr.UID | Command.SetAttr.GID,
                    old.mode(),
                    old.uid(),
                    old.gid(),
                    0,
                    0));
    copyChoice(volume.log(), log);
    Schedules.beforeRename(c, volumes.directory(), volume.name(), volume.log(), log);
    moves.removeFile(volume.log());
    moves.moveFile(log, volume.name());
    c.keys(Table.ATTACHMENTS.key(volume.id()), Integer.MAX_VALUE).forEach(c::delete);
    VolumeRow.Settings settings = volume.settings();
    return store(
        volume
            .withLog(log, content)
            .withSettings(new VolumeRow.Settings(settings.manager(), settings.sharedWriting(), 0)));
  }

  private VolumeRow configure(VolumeCommand.ConfigureVolume m) {
    VolumeRow volume = volumes.require(m.volume(), m.log(), VolumeRow.State.LIVE);
    new ReplicaGuard(c).requireTreeChangeable(volumes.directory());
    if (!volume.settings().equals(m.expected())) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Another command has changed the settings of volume " + volume.name() + "; try again");
    }
    if (m.settings().sharedWriting() != m.expected().sharedWriting()) {
      new Writers(c, names, volume).suspend();
    }
    VolumeRow changed = store(volume.withSettings(requireValid(m.settings())));
    new PreviousGateways(c, names).inform(changed);
    return changed;
  }

  private static VolumeRow.Settings requireValid(VolumeRow.Settings settings) {
    if (!MANAGER.matcher(settings.manager()).matches()
        || settings.requestedBytes() > VolumeRow.MAX_BYTES) {
      throw new Refusal(ErrorCode.INVALID, "The manager or the size of the volume is not valid");
    }
    return settings;
  }

  private VolumeRow noteSharing(VolumeCommand.NoteSharing m) {
    VolumeRow volume =
        volumes.require(m.volume(), m.log(), VolumeRow.State.LIVE, VolumeRow.State.DRAFT);
    new ReplicaGuard(c).requireTreeChangeable(volumes.directory());
    return store(volume.withLog(volume.log(), volume.content().withSharedBytes(m.sharedBytes())));
  }
}
