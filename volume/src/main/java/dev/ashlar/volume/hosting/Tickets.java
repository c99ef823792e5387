package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.RowAttachment;
import dev.ashlar.volume.lease.RowTicket;
import dev.ashlar.volume.lease.Ticket;
import dev.ashlar.volume.previous.TokenTicket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.function.Predicate;

/** Gives mappings their attachments, and reads the records of those. Thread-safe. */
public record Tickets(Leases leases) {
  /** Long enough for the lease of a dead writer to expire. */
  private static final Duration WRITER_WAIT = Duration.ofSeconds(20);

  /** Starts the gateway of a mapping, which resumes the ticket. */
  @FunctionalInterface
  public interface Start<T, E extends Exception> {
    T with(Ticket ticket) throws E, IOException, InterruptedException;
  }

  /** Removes a mapping that has turned out not to be alone. */
  @FunctionalInterface
  public interface Undo<T> {
    void remove(T mapping) throws IOException, InterruptedException;
  }

  /**
   * Attaches a new mapping, which keeps other writers out from this moment on. Fails with
   * LEASE_LOST if the volume stays in use.
   *
   * @param gateway a text that occurs only in the description of the mapping's gateway
   */
  public <T, E extends Exception> T issue(
      VolumeRef name, AttachmentRow.Terms terms, String gateway, Start<T, E> start, Undo<T> undo)
      throws E, IOException, InterruptedException {
    Catalog catalog = leases.catalog();
    long log = catalog.get(name).inode();
    VolumeReply.Volume volume = terms.writes() ? catalog.awaitRow(log).orElse(null) : null;
    if (terms.writes() ? volume == null : !catalog.hasRows()) {
      Ticket ticket =
          leases.await(
              log, WRITER_WAIT, () -> TokenTicket.issue(catalog, name, log, terms, gateway));
      T started = start.with(ticket);
      try {
        TokenTicket.requireAlone(
            catalog, name, log, terms, gateway); // another host may have passed the first check too
      } catch (AshlarException e) {
        undo.remove(started);
        throw e;
      }
      return started;
    }
    if (volume == null) {
      return start.with(new RowTicket(catalog.subjectOf(log), log, terms, 0));
    }
    RowAttachment attachment = new RowAttachment(leases.holder(), volume.row().id(), log, terms, 0);
    try {
      var _ = leases.await(log, WRITER_WAIT, Calls.asCall(() -> attachment.publish(List.of())));
      return start.with(new RowTicket(volume.row().id(), log, terms, attachment.id()));
    } finally {
      attachment.close(true); // which does nothing once the gateway has it
    }
  }

  /** Stores a ticket in the record of a mapping. */
  public static void save(Ticket ticket, Properties record) {
    AttachmentRow.Mode mode = ticket.terms().mode();
    record.setProperty("readOnly", String.valueOf(mode == AttachmentRow.Mode.READ));
    record.setProperty("shared", String.valueOf(mode == AttachmentRow.Mode.SHARED));
    record.setProperty("movable", String.valueOf(mode == AttachmentRow.Mode.MOVABLE));
    record.setProperty("attachment", String.valueOf(ticket.terms().permit()));
    ticket.save(record);
  }

  public static Ticket load(Properties record) {
    Predicate<String> isSet = name -> Boolean.parseBoolean(record.getProperty(name));
    AttachmentRow.Terms terms =
        terms(
            isSet.test("readOnly"),
            isSet.test("shared"),
            isSet.test("movable"),
            Long.parseLong(record.getProperty("attachment", "0")));
    return RowTicket.load(record, terms).orElseGet(() -> TokenTicket.load(record, terms));
  }

  /** The terms of a mapping with these options. */
  public static AttachmentRow.Terms terms(
      boolean readOnly, boolean shared, boolean movable, long permit) {
    AttachmentRow.Mode mode =
        readOnly
            ? AttachmentRow.Mode.READ
            : shared
                ? AttachmentRow.Mode.SHARED
                : movable ? AttachmentRow.Mode.MOVABLE : AttachmentRow.Mode.EXCLUSIVE;
    return new AttachmentRow.Terms(mode, true, permit);
  }
}
