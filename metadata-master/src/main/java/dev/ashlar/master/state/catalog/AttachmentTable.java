package dev.ashlar.master.state.catalog;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.AttachmentRow;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads the attachments of volumes and snapshots, and the fences of volumes. */
public record AttachmentTable(Tables t) {
  /** The fenced clients of a volume, oldest first. */
  public record Fences(List<AttachmentRow.Fence> all) {}

  public @Nullable AttachmentRow find(long subject, long id) {
    return t.get(AttachmentRow.class, Table.ATTACHMENTS.key(subject, id));
  }

  /** Oldest first. */
  public List<AttachmentRow> of(long subject) {
    return t.rows(AttachmentRow.class, Table.ATTACHMENTS.key(subject));
  }

  /** Whether the file that an attachment depends on still exists. */
  public boolean isPermitted(AttachmentRow row) {
    return row.terms().permit() == 0 || t.inode(row.terms().permit()) != null;
  }

  /** Whether the gateway of an attachment still renews its lease. */
  public boolean isPresent(AttachmentRow row) {
    return t.leaseOwner(row.gateway().clientLease()) != null && isPermitted(row);
  }

  /** The host of the client that has a lease; empty if that has ended. */
  public String hostOf(long epoch) {
    LeaseOwner owner = t.leaseOwner(epoch);
    SessionRow session = owner == null ? null : t.session(owner.client());
    return session == null ? "" : session.host();
  }

  public List<AttachmentRow.Fence> fences(long volume) {
    return t.getOrDefault(Fences.class, Table.VOLUME_FENCES.key(volume), new Fences(List.of())).all;
  }

  /** A client of an attachment that is fenced from its volume. */
  public Optional<String> fencedClient(AttachmentRow row) {
    return fences(row.subject()).stream()
        .map(AttachmentRow.Fence::client)
        .filter(row.clients()::contains)
        .findFirst();
  }
}
