package dev.ashlar.master.state.volume;

import dev.ashlar.master.state.access.VolumeRights;
import dev.ashlar.master.state.catalog.AttachmentTable;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.content.WriteAdmission;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.namespace.Namespace;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Applies the {@link AttachmentCommand}s. */
public record AttachmentCommands(Changes c, DirectoryEntries names, long client) {
  private static final int MAX_ATTACHMENTS = 256;
  private static final int MAX_TEXT_LENGTH = 400;

  public Message apply(AttachmentCommand command) {
    return switch (command) {
      case AttachmentCommand.Attach m -> attach(m);
      case AttachmentCommand.UpdateAttachment m -> update(m);
      case AttachmentCommand.LeaseVolume m -> lease(m);
      case AttachmentCommand.FenceVolume m -> fence(m);
      case AttachmentCommand.AbandonAttachment m -> abandon(m);
      case AttachmentCommand.Unfence m -> unfence(m);
      case AttachmentCommand.RecallMappings m -> recall(m.subject());
      case AttachmentCommand.RequestGrants m -> requestGrants(m.store());
    };
  }

  private VolumeTable volumes() {
    return new VolumeTable(c);
  }

  private AttachmentTable attachments() {
    return new AttachmentTable(c);
  }

  private String sender() {
    Caller caller = c.caller();
    return caller == null ? "" : caller.name();
  }

  private long timeline() {
    return new HistoryTable(c).recovery().firstChunk();
  }

  private @Nullable VolumeRights limits(Tables t) {
    Caller caller = c.caller();
    return caller == null || !caller.isRestricted() ? null : new VolumeRights(t, caller);
  }

  private Message attach(AttachmentCommand.Attach m) {
    requireValid(m.gateway(), m.connections());
    AttachmentRow row =
        new AttachmentRow(
            c.counters().nextEpoch(),
            m.subject(),
            m.terms(),
            sender(),
            m.gateway(),
            m.connections(),
            0,
            false,
            timeline());
    if (m.terms().writes()) {
      admit(volumes().require(m.subject(), m.log(), VolumeRow.State.LIVE), row);
    } else if (m.subject() != m.log()) {
      var _ = volumes().require(m.subject(), m.log(), VolumeRow.State.LIVE);
    } else {
      var _ = Inodes.file(c.stored(), m.log());
    }
    makeRoom(m.subject());
    store(row);
    return new VolumeReply.Attachments(List.of(new VolumeReply.Attachment(row, true, "")));
  }

  private void admit(VolumeRow volume, AttachmentRow row) {
    AttachmentRow.Terms terms = row.terms();
    if (!terms.mapping()) {
      boolean shares = terms.mode() == AttachmentRow.Mode.SHARED;
      if (terms.mode() == AttachmentRow.Mode.MOVABLE
          || (shares && !volume.settings().sharedWriting())) {
        throw VolumeTable.changed("The setting for shared writing was changed");
      }
      return;
    }
    Writers writers = new Writers(c, names, volume);
    Writers.Claim claim = new Writers.Claim(row, false, 0);
    writers.requireRoom(claim);
    if (terms.mode() == AttachmentRow.Mode.EXCLUSIVE) {
      writers.hand(claim);
    }
  }

  /** Only a mapping that may write can return to its attachment, so the others go first. */
  private void makeRoom(long subject) {
    List<AttachmentRow> all = attachments().of(subject);
    int excess = all.size() + 1 - MAX_ATTACHMENTS;
    for (AttachmentRow row : all) {
      if (!attachments().isPresent(row) && (excess > 0 || !row.terms().writes())) {
        c.delete(Table.ATTACHMENTS.key(subject, row.id()));
        excess--;
      }
    }
    if (excess > 0) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A volume can have " + MAX_ATTACHMENTS + " clients: disconnect one first");
    }
  }

  private void requireValid(
      AttachmentRow.Gateway gateway, List<AttachmentRow.Connection> connections) {
    if (gateway.clientLease() != 0) {
      ClientLeases.require(c, gateway.clientLease(), client);
    }
    if (connections.size() > AttachmentRow.MAX_CONNECTIONS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "An attachment can list " + AttachmentRow.MAX_CONNECTIONS + " connections");
    }
    requireShort(gateway.process());
    requireShort(gateway.endpoint());
    connections.forEach(each -> requireShort(each.client() + each.address()));
  }

  private static void requireShort(String text) {
    if (text.length() > MAX_TEXT_LENGTH) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The description of a gateway or a client has at most "
              + MAX_TEXT_LENGTH
              + " characters");
    }
  }

  private void store(AttachmentRow row) {
    c.put(Table.ATTACHMENTS.key(row.subject(), row.id()), row);
  }

  private AttachmentRow existing(long subject, long id) {
    AttachmentRow row = attachments().find(subject, id);
    if (row == null
        || !row.holder().equals(sender())
        || !attachments().isPermitted(row)
        || (row.terms().writes() && volumes().find(subject) == null)) {
      throw ended();
    }
    return row;
  }

  private static Refusal ended() {
    return new Refusal(
        ErrorCode.NOT_FOUND,
        "The attachment has ended: the volume was taken over, detached by force, replaced or removed");
  }

  private Message update(AttachmentCommand.UpdateAttachment m) {
    AttachmentRow row = existing(m.subject(), m.id());
    if (!m.resumes() && row.gateway().token() != m.gateway().token()) {
      throw ended();
    }
    requireValid(m.gateway(), m.connections());
    if (m.resumes() && row.timeline() != timeline()) {
      // Only the earlier gateway could tell whether the recovery has lost writes.
      c.delete(Table.ATTACHMENTS.key(row.subject(), row.id()));
      return ended().reply();
    }
    VolumeRow volume = volumes().find(m.subject());
    if (m.leaves() && volume != null && row.terms().writes()) {
      VolumeUse use = volumes().use(volume.id());
      // The client may have returned through this attachment without writing again.
      if (use.writer().attachment() == row.id()
          || (!Collections.disjoint(use.writer().clients(), row.clients())
              && !isPresent(m.subject(), use.writer().attachment()))) {
        if (use.writer().attachment() == row.id() && !use.lease().cleaning()) {
          new Writers(c, names, volume).endLease();
        }
        new RowWriter(c).put(volume, use.with(VolumeUse.Writer.NONE));
      }
    }
    if (m.connections().isEmpty() && !(row.terms().mapping() && row.terms().writes())) {
      c.delete(Table.ATTACHMENTS.key(row.subject(), row.id()));
    } else {
      store(row.servedBy(m.gateway(), m.connections(), timeline()));
    }
    return new MasterReply.Done();
  }

  private boolean isPresent(long subject, long id) {
    AttachmentRow row = attachments().find(subject, id);
    return row != null && attachments().isPresent(row);
  }

  private Message lease(AttachmentCommand.LeaseVolume m) {
    VolumeRow volume =
        volumes().require(m.volume(), m.log(), VolumeRow.State.LIVE, VolumeRow.State.DRAFT);
    requireShort(m.process());
    AttachmentRow row = m.attachment() == 0 ? null : existing(m.volume(), m.attachment());
    if (row != null) {
      requireMayWrite(volume, row);
    }
    Writers writers = new Writers(c, names, volume);
    boolean cleaning = m.purpose() == AttachmentCommand.Purpose.CLEAN;
    if (m.renews() != 0) {
      VolumeUse use = volumes().use(volume.id());
      if (use.lease().epoch() != m.renews()
          || use.lease().cleaning()
          || use.writer().attachment() != m.attachment()) {
        throw new Refusal(
            ErrorCode.LEASE_LOST, "Another process has had the lease of volume " + volume.name());
      }
      writers.endLease();
    } else if (!cleaning) {
      Writers.Claim claim =
          new Writers.Claim(
              row, m.purpose() == AttachmentCommand.Purpose.WRITE_ALONE, m.deadWriter());
      writers.requireRoom(claim);
      AttachmentRow holder = writers.leaseHolder();
      if (holder != null && !writers.displaces(claim, holder)) {
        store(holder.withWanted(claim.is(AttachmentRow.Mode.SHARED)));
        new RowWriter(c).notifyWatchers(volume.log());
        return writers.inUse(holder).reply(); // a refusal would undo the request
      }
      writers.hand(claim);
      if (row != null) {
        store(row.withWanted(false));
      }
    }
    try {
      new WriteAdmission(c).requireUnleased(volume.log());
    } catch (Refusal busy) {
      return busy.reply(); // the earlier writer stays fenced while its journal is recovered
    }
    long epoch = new LeaseTable(c).open(volume.log(), client);
    new RowWriter(c)
        .put(
            volume,
            volumes().use(volume.id()).with(new VolumeUse.Lease(epoch, m.process(), cleaning)));
    return new MasterReply.Opened(Inodes.existing(c, volume.log()).attr(), epoch, List.of());
  }

  private void requireMayWrite(VolumeRow volume, AttachmentRow row) {
    if (!row.terms().writes()) {
      throw new Refusal(ErrorCode.PERMISSION, "The attachment is read-only");
    }
    attachments()
        .fencedClient(row)
        .ifPresent(fenced -> {
          throw new Refusal(
              ErrorCode.LEASE_LOST,
              ErrorReason.FENCED,
              fenced,
              "The client "
                  + fenced
                  + " is fenced from volume "
                  + volume.name()
                  + ", because the volume was taken from it. Make sure that its earlier guest is stopped, and then run "
                  + ShellWords.command("ashlar volume unfence %s %s", volume.name(), fenced));
        });
  }

  private Message fence(AttachmentCommand.FenceVolume m) {
    Writers writers =
        new Writers(c, names, volumes().require(m.volume(), m.log(), VolumeRow.State.LIVE));
    Command.Unlink permit = m.permit();
    if (permit != null) {
      var _ = Inodes.directory(c, permit.parent());
      Inodes.validName(c, permit.name());
      writers.revoke(Inodes.entry(c, permit.parent(), permit.name()).inode());
      var _ = new Namespace(c, names).unlink(permit);
    }
    return new VolumeReply.Fences(m.onlyPermitted() ? List.of() : writers.fenceAll());
  }

  private Message abandon(AttachmentCommand.AbandonAttachment m) {
    m.clients().forEach(AttachmentCommands::requireShort);
    new Writers(c, names, volumes().require(m.volume(), m.log(), VolumeRow.State.LIVE))
        .abandon(m.id(), m.clients());
    return new MasterReply.Done();
  }

  private Message unfence(AttachmentCommand.Unfence m) {
    VolumeRow volume = volumes().existing(m.volume());
    List<AttachmentRow.Fence> fences = new ArrayList<>(attachments().fences(m.volume()));
    if (!fences.removeIf(fence -> fence.client().equals(m.client()))) {
      throw new Refusal(
          ErrorCode.NOT_FOUND,
          "No such client is fenced from volume "
              + volume.name()
              + "; see "
              + ShellWords.command("ashlar volume info %s", volume.name()));
    }
    c.put(Table.VOLUME_FENCES.key(m.volume()), new AttachmentTable.Fences(fences));
    new RowWriter(c).notifyWatchers(volume.log());
    return new MasterReply.Done();
  }

  /** A mapping that only reads a volume blocks nothing, and so is not recalled. */
  private Message recall(long subject) {
    boolean frozen = SnapshotIds.isFrozen(subject);
    VolumeRow volume = volumes().find(subject);
    VolumeRights limits = limits(c.stored());
    int slot = SnapshotIds.slot(subject);
    List<AttachmentRow> rows =
        !frozen
            ? attachments().of(subject)
            : c
                .keysBetween(
                    Table.ATTACHMENTS.key(SnapshotIds.of(slot, 0)),
                    Table.ATTACHMENTS.key(SnapshotIds.of(slot + 1, 0)),
                    c.budget())
                .stream()
                .map(key -> Objects.requireNonNull(c.get(AttachmentRow.class, key)))
                .toList();
    if (limits != null) {
      limits.requireRead(subject);
    }
    List<AttachmentRow> mappings =
        rows.stream()
            .filter(row ->
                row.terms().mapping()
                    && attachments().isPresent(row)
                    && (volume == null || row.terms().writes()))
            .toList();
    if (mappings.isEmpty()) {
      throw new Refusal(ErrorCode.NOT_FOUND, "It has no mapping");
    }
    mappings.forEach(row -> store(row.recalled()));
    new RowWriter(c)
        .notifyWatchers(frozen ? volumes().directory() : volume == null ? subject : volume.log());
    return new MasterReply.Done();
  }

  private Message requestGrants(long store) {
    VolumeRights limits = limits(c);
    if (limits != null) {
      limits
          .membersOf(store)
          .filter(volume -> new StoreTable(c).grants(volume.id(), store) == null)
          .limit(c.budget())
          .toList()
          .forEach(volume ->
              c.put(Table.GRANT_STATES.key(volume.id(), store), new StoreTable.GrantState(false)));
    }
    return new MasterReply.Done();
  }
}
