package dev.ashlar.master.state.volume;

import dev.ashlar.master.state.catalog.AttachmentTable;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.previous.PreviousGateways;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeUse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decides who may write a volume, and fences those whom another displaces. */
final class Writers {
  /** Beyond this, the oldest fence ends. */
  private static final int MAX_FENCES = 512;

  private final Changes c;
  private final VolumeRow volume;
  private final AttachmentTable attachments;
  private final PreviousGateways previous;

  /**
   * A process that wants to write.
   *
   * @param attachment null if it writes for itself
   * @param alone whether it needs a volume without clients that may write
   * @param deadWriter see {@link AttachmentCommand.LeaseVolume}
   */
  record Claim(@Nullable AttachmentRow attachment, boolean alone, long deadWriter) {
    static final Claim COMMAND = new Claim(null, true, 0);

    long id() {
      return attachment == null ? 0 : attachment.id();
    }

    boolean is(AttachmentRow.Mode mode) {
      return attachment != null && attachment.terms().mode() == mode;
    }

    boolean admits(AttachmentRow other) {
      return attachment != null && attachment.terms().admits(other.terms());
    }

    List<String> clients() {
      return attachment == null ? List.of() : attachment.clients();
    }
  }

  Writers(Changes c, DirectoryEntries names, VolumeRow volume) {
    this.c = c;
    this.volume = volume;
    attachments = new AttachmentTable(c);
    previous = new PreviousGateways(c, names);
  }

  private VolumeUse use() {
    return new VolumeTable(c).use(volume.id());
  }

  private List<AttachmentRow> others(Claim claim) {
    return attachments.of(volume.id()).stream()
        .filter(row -> row.terms().writes() && row.id() != claim.id())
        .toList();
  }

  /**
   * The attachment that holds the lease, unless the lease is free or a command or the cleaner has
   * it.
   */
  @Nullable AttachmentRow leaseHolder() {
    return isLeasedForWriting() ? attachments.find(volume.id(), use().writer().attachment()) : null;
  }

  private boolean isLeasedForWriting() {
    LeaseRow lease = c.lease(volume.log());
    return lease != null && lease.epoch() == use().lease().epoch() && !use().lease().cleaning();
  }

  /** Refuses while the volume has a client or a writer that a claim cannot exist beside. */
  void requireRoom(Claim claim) {
    previous
        .obstacle(volume, claim.alone, claim.is(AttachmentRow.Mode.MOVABLE))
        .ifPresent(host -> {
          throw inUse("a gateway of an earlier release on " + host, true);
        });
    List<String> writers = use().writer().clients();
    for (AttachmentRow other : others(claim)) {
      boolean isWriter =
          !Collections.disjoint(other.clients(), writers)
              && Collections.disjoint(claim.clients(), writers);
      if (attachments.isPresent(other)
          && attachments.fencedClient(other).isEmpty()
          && !claim.admits(other)
          && (claim.alone || other.terms().mapping() || isWriter)) {
        throw inUse(other);
      }
    }
    AttachmentRow holder = leaseHolder();
    if (isLeasedForWriting()
        && (holder == null || !(claim.admits(holder) || displaces(claim, holder)))) {
      throw holder == null
          ? inUse(
              use().lease().process() + " on " + attachments.hostOf(use().lease().epoch()), false)
          : inUse(holder);
    }
  }

  /** Whether a claim may end the lease of an attachment at once. */
  boolean displaces(Claim claim, AttachmentRow holder) {
    return holder.id() == claim.id()
        || !attachments.isPermitted(holder)
        || (claim.is(AttachmentRow.Mode.MOVABLE)
            && claim.admits(holder)
            && holder.id() < claim.id())
        || (holder.id() == claim.deadWriter
            && !Collections.disjoint(holder.clients(), claim.clients()));
  }

  Refusal inUse(AttachmentRow by) {
    String host = attachments.hostOf(by.gateway().clientLease());
    return inUse(
        (by.terms().mapping() ? "a mapping" : by.gateway().process())
            + (host.isEmpty() ? "" : " on " + host)
            + by.clients().stream().findFirst().map(" for the client "::concat).orElse(""),
        by.terms().mapping());
  }

  private Refusal inUse(String user, boolean mapped) {
    return new Refusal(
        ErrorCode.LEASE_LOST,
        ErrorReason.VOLUME_IN_USE,
        "",
        VolumeRefusals.inUse(volume.name(), user, mapped));
  }

  /**
   * Makes a claim the writer. That ends the lease, the attachments whose caches are now outdated,
   * and the right of a writer that has not left.
   */
  void hand(Claim claim) {
    VolumeUse.Writer old = use().writer();
    for (AttachmentRow other : others(claim)) {
      boolean stays =
          claim.admits(other)
              ? claim.is(AttachmentRow.Mode.SHARED) || other.id() > claim.id()
              : attachments.isPresent(other) && other.id() != old.attachment();
      if (!stays) {
        end(other);
      }
    }
    if (Collections.disjoint(old.clients(), claim.clients())) {
      var _ = fence(old.clients());
    }
    endLease();
    previous.retire(volume);
    // Clients that share a volume expect each other's writes.
    List<String> clients = claim.is(AttachmentRow.Mode.SHARED) ? List.of() : claim.clients();
    new RowWriter(c)
        .put(
            volume,
            use().with(new VolumeUse.Writer(claim.id(), clients)).with(VolumeUse.Lease.NONE));
  }

  /** Requires that nobody uses the volume, and ends the rights of all who did. */
  void takeOver() {
    requireRoom(Claim.COMMAND);
    hand(Claim.COMMAND);
  }

  /**
   * Like {@link #takeOver}, for a change that leaves the content as it is, and so fences nobody.
   */
  void suspend() {
    requireRoom(Claim.COMMAND);
    VolumeUse.Writer old = use().writer();
    new RowWriter(c).put(volume, use().with(VolumeUse.Writer.NONE));
    hand(Claim.COMMAND);
    new RowWriter(c).put(volume, use().with(old));
  }

  /** Ends all attachments that may write, and returns the new fences. */
  List<AttachmentRow.Fence> fenceAll() {
    List<String> writers = use().writer().clients();
    List<AttachmentRow> all = others(Claim.COMMAND);
    // A client that only waits for a known writer is to take its place.
    List<AttachmentRow.Fence> added =
        fence(
            !writers.isEmpty()
                    || all.stream()
                        .anyMatch(row ->
                            row.id() == use().writer().attachment()
                                && row.terms().mode() != AttachmentRow.Mode.SHARED)
                ? writers
                : all.stream()
                    .filter(row ->
                        attachments.isPresent(row)
                            || row.terms().mode() == AttachmentRow.Mode.SHARED)
                    .flatMap(row -> row.clients().stream())
                    .distinct()
                    .toList());
    all.forEach(this::end);
    hand(Claim.COMMAND);
    return added;
  }

  /** Ends the attachments that depend on a file. */
  void revoke(long permit) {
    for (AttachmentRow row : attachments.of(volume.id())) {
      if (row.terms().permit() == permit) {
        AttachmentRow holder = leaseHolder();
        if (holder != null && holder.id() == row.id()) {
          endLease();
        }
        end(row);
      }
    }
    new RowWriter(c).notifyWatchers(volume.log());
  }

  /** Ends an attachment, which may be gone already, and fences its clients. */
  void abandon(long attachment, List<String> clients) {
    VolumeUse use = use();
    if (attachment != 0 && use.writer().attachment() == attachment) {
      if (isLeasedForWriting()) {
        endLease();
      }
      use = use.with(VolumeUse.Writer.NONE);
    }
    c.delete(Table.ATTACHMENTS.key(volume.id(), attachment));
    var _ = fence(clients);
    new RowWriter(c).put(volume, use);
  }

  private void end(AttachmentRow row) {
    c.delete(Table.ATTACHMENTS.key(row.subject(), row.id()));
  }

  void endLease() {
    new LeaseTable(c).end(volume.log());
  }

  private List<AttachmentRow.Fence> fence(List<String> clients) {
    List<AttachmentRow.Fence> added =
        clients.stream()
            .limit(MAX_FENCES)
            .map(client -> new AttachmentRow.Fence(client, c.nowNs() / 1_000_000))
            .toList();
    if (!added.isEmpty()) {
      List<AttachmentRow.Fence> all = new ArrayList<>(attachments.fences(volume.id()));
      all.removeIf(fence -> clients.contains(fence.client()));
      all.addAll(added);
      c.put(
          Table.VOLUME_FENCES.key(volume.id()),
          new AttachmentTable.Fences(
              all.subList(Math.max(0, all.size() - MAX_FENCES), all.size())));
    }
    return added;
  }
}
