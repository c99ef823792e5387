package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.Properties;

/** What a mapping records, so that each of its gateways can return to the same attachment. */
public interface Ticket {
  /** The log that was mapped. Its name may now belong to another. */
  long log();

  AttachmentRow.Terms terms();

  /**
   * Whether the mapping may go on, which includes that the kernel's cache is still valid.
   *
   * @param gateway the socket of the mapping's gateway
   */
  boolean isValid(Catalog catalog, VolumeRef name, GatewayEndpoint gateway) throws AshlarException;

  /** Whether no later movable mapping has been made. */
  boolean isLatest(Catalog catalog) throws AshlarException;

  /** Sends nothing that changes the attachment yet. */
  Attachment resume(Holder gateway, VolumeRef name) throws AshlarException;

  /** Stores what the terms do not have. */
  void save(Properties record);
}
