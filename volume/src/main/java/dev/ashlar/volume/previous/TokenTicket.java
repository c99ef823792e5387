package dev.ashlar.volume.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Attachment;
import dev.ashlar.volume.lease.GatewayEndpoint;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.Ticket;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Stream;

/**
 * The ticket of a mapping that was made without a row, in the form that 0.7.0 reads and writes.
 *
 * @param identity {@code LOG/DETACH/WRITER} when the volume was mapped, with only the first for a
 *     reader
 * @param claim the number of a movable mapping's {@link Claim}; otherwise 0
 */
public record TokenTicket(AttachmentRow.Terms terms, String identity, long claim)
    implements Ticket {
  public static Ticket load(Properties record, AttachmentRow.Terms terms) {
    long claim = Long.parseLong(record.getProperty("claim", "0"));
    return new TokenTicket(
        claim == 0
            ? terms
            : new AttachmentRow.Terms(AttachmentRow.Mode.MOVABLE, true, terms.permit()),
        record.getProperty("identity", ""),
        claim);
  }

  @Override
  public void save(Properties record) {
    record.setProperty("identity", identity);
    record.setProperty("claim", Long.toString(claim));
  }

  /** Makes one attempt. Fails with LEASE_LOST while the volume has another writer. */
  public static TokenTicket issue(
      Catalog catalog, VolumeRef name, long log, AttachmentRow.Terms terms, String ownGateway)
      throws AshlarException {
    requireAlone(catalog, name, log, terms, ownGateway);
    if (terms.mode() == AttachmentRow.Mode.EXCLUSIVE
        && new ClientRegistry(catalog.fs, log)
            .clients().stream().allMatch(VolumeInfo.Client::readOnly)) {
      // A frozen writer is no longer listed, and could wake after this host has cached its blocks.
      new ForcedDetach(catalog, name, log).run(null, 0);
    }
    long claim =
        terms.mode() == AttachmentRow.Mode.MOVABLE
            ? Claim.issue(catalog.fs, log, catalog.world.secure()).number()
            : 0;
    return new TokenTicket(terms, identity(catalog, log, terms), claim);
  }

  /**
   * Fails if the volume has another writer. A writable mapping counts even without a lease, due to
   * its cache.
   *
   * @param ownGateway a part of the description of the mapping's gateway
   */
  public static void requireAlone(
      Catalog catalog, VolumeRef name, long log, AttachmentRow.Terms terms, String ownGateway)
      throws AshlarException {
    if (!terms.writes()) {
      return;
    }
    List<VolumeInfo.Client> clients = new ClientRegistry(catalog.fs, log).clients();
    String kind = terms.suffix();
    List<String> sharers =
        clients.stream()
            .filter(client -> !kind.isEmpty() && String.valueOf(client.address()).endsWith(kind))
            .map(VolumeInfo.Client::gateway)
            .toList();
    Optional<String> other =
        Stream.concat(
                new LogAttributes(catalog.fs, log).writer().stream(),
                clients.stream()
                    .filter(client -> !client.readOnly())
                    .map(VolumeInfo.Client::gateway)
                    .filter(VolumeFiles::isMappingGateway))
            .filter(gateway -> !gateway.contains(ownGateway) && !sharers.contains(gateway))
            .findFirst();
    if (other.isPresent()) {
      throw TokenLeases.inUse(name, other.get());
    }
  }

  private static String identity(Catalog catalog, long inode, AttachmentRow.Terms terms)
      throws AshlarException {
    LogAttributes log = new LogAttributes(catalog.fs, inode);
    return terms.writes()
        ? inode
            + "/"
            + log.get(LogAttributes.DETACHED).orElse("")
            + "/"
            + log.writerToken().lastWriter()
        : inode + "//";
  }

  @Override
  public long log() {
    return Long.parseLong(identity.split("/", 2)[0]);
  }

  @Override
  public boolean isValid(Catalog catalog, VolumeRef name, GatewayEndpoint gateway)
      throws AshlarException {
    return Calls.orElse(() -> continues(catalog, name, gateway), false, ErrorCode.NOT_FOUND);
  }

  private boolean continues(Catalog catalog, VolumeRef name, GatewayEndpoint gateway)
      throws AshlarException {
    if (terms.permit() != 0) {
      var _ = catalog.fs.getattr(terms.permit());
    }
    String current = identity(catalog, catalog.get(name).inode(), terms);
    int split = current.lastIndexOf('/') + 1;
    if (!identity.startsWith(current.substring(0, split))
        || (terms.writes()
            && catalog.row(log()).filter(row -> !row.use().previousRelease()).isPresent())) {
      return false;
    }
    WriterId writer = WriterId.parse(current.substring(split));
    return switch (terms.mode()) {
      case READ, SHARED -> true;
      case MOVABLE ->
          (current.equals(identity) || writer.kind() == WriterId.Kind.MOVABLE)
              && !new Claim(catalog.fs, log(), claim).isSuperseded();
      case EXCLUSIVE ->
          current.equals(identity)
              || (gateway.isKnown() && writer.endpoint().equals(gateway.socket()));
    };
  }

  @Override
  public boolean isLatest(Catalog catalog) throws AshlarException {
    return new Claim(catalog.fs, log(), claim).isLast();
  }

  @Override
  public Attachment resume(Holder gateway, VolumeRef name) throws AshlarException {
    return new TokenAttachment(
        gateway,
        name,
        log(),
        terms,
        claim == 0 ? null : new Claim(gateway.catalog().fs, log(), claim),
        () -> {});
  }
}
