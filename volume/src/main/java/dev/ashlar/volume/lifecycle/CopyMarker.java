package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.FileHandle;
import dev.ashlar.client.Guard;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;

/**
 * An empty marker of a transfer under a lease. The masters let only its holder replace or remove
 * the log of a read-only volume. It ends an unfinished transfer.
 */
public final class CopyMarker implements AutoCloseable {
  private final Catalog catalog;
  private final MasterReply.Entry file;
  private final FileHandle handle;

  public CopyMarker(Catalog catalog, VolumeRef volume) throws AshlarException {
    this.catalog = catalog;
    long directory = catalog.directory();
    String name = new VolumeRef(volume.volume(), ReceiveMarker.NAME).toString();
    var _ = Calls.attempt(() -> catalog.fs.unlink(directory, name), ErrorCode.NOT_FOUND);
    file = new MasterReply.Entry(name, catalog.fs.mknod(directory, name, Catalog.FILE_MODE, ""));
    handle = catalog.fs.open(file.attr().inode(), OpenMode.WRITE);
  }

  /** A guard that holds until another process takes over the volume's transfers. */
  public Guard guard() throws AshlarException {
    return catalog.fs.guard().named(catalog.directory(), file.name(), file.attr().inode());
  }

  @Override
  public void close() throws AshlarException {
    catalog.fs.abort(handle);
    catalog.unlinkIfPresent(file);
  }
}
