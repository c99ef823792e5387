package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.catalog.WriterToken;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Takes a volume from its writer, which may still be running. Thread-safe. */
public record ForcedDetach(Catalog catalog) {
  /** Fences the writer of a volume, alive or not, and disconnects the clients that may write. */
  public void run(VolumeRef name) throws AshlarException {
    fence(name, this::setAttributes);
  }

  /** Also removes, in the same change, the link that stands for the writer's right. */
  public void run(VolumeRef name, Command.Unlink link, long linkInode) throws AshlarException {
    fence(
        name,
        (log, xattrs) ->
            catalog.fs.internal().detach(new Command.Detach(link, linkInode, log, xattrs)));
  }

  @FunctionalInterface
  private interface AttributeChange {
    void apply(long inode, List<CommitFiles.Xattr> xattrs) throws AshlarException;
  }

  private void setAttributes(long inode, List<CommitFiles.Xattr> xattrs) throws AshlarException {
    for (CommitFiles.Xattr xattr : xattrs) {
      catalog.fs.setxattr(inode, xattr.name(), xattr.value(), false, false);
    }
  }

  /** No step after {@code change} can affect a later writer, however long this process pauses. */
  private void fence(VolumeRef name, AttributeChange change) throws AshlarException {
    name.requireVolume();
    long inode = catalog.get(name).inode();
    WriterToken marker = WriterToken.detached(catalog.newToken());
    List<String> clientLists = new ClientRegistry(catalog).writableEntries(inode);
    change.apply(
        inode,
        List.of(
            new CommitFiles.Xattr(
                Catalog.WRITER, marker.toString().getBytes(StandardCharsets.UTF_8)),
            new CommitFiles.Xattr(
                ClientRegistry.DETACHED, catalog.newToken().getBytes(StandardCharsets.UTF_8))));
    for (String entry : clientLists) {
      catalog.removeAttribute(inode, entry);
    }

    // Until then, the old writer may serve reads that a successor's writes would make stale.
    Deadline trusted = new Deadline(catalog.world, LeasedLog.TOKEN_TRUST);
    Deadline deadline = new Deadline(catalog.world, LeaseAcquirer.TAKEOVER_WAIT);
    while (catalog.fs.leaseHolder(inode).isPresent() && catalog.writerToken(inode).equals(marker)) {
      if (trusted.expired() && catalog.tryBreakLease(inode, marker)) {
        return;
      }
      if (!deadline.pause()) {
        throw new AshlarException(
            ErrorCode.TIMEOUT,
            "The writer of volume " + name + " keeps its lease: stop that process, or try again");
      }
    }
  }

  /** Whether no process has written a log since it was detached by force. */
  public boolean hasHappened(long inode) throws AshlarException {
    return catalog.writerToken(inode).isDetached();
  }
}
