package dev.ashlar.volume.previous;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.LeaseSource;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Takes a log without a row from its writer, which may still be running. */
public record ForcedDetach(Catalog catalog, VolumeRef name, long inode) {
  /**
   * No step after the first can affect a later writer, however long this process pauses.
   *
   * @param link if not null, the link with the inode {@code linkInode}, which is removed in the
   *     same change
   */
  public void run(Command.@Nullable Unlink link, long linkInode) throws AshlarException {
    LogAttributes log = new LogAttributes(catalog.fs, inode);
    WriterToken marker = WriterToken.detached(LogAttributes.newToken(catalog.world));
    String detach = LogAttributes.newToken(catalog.world);
    List<String> clientLists = new ClientRegistry(catalog.fs, inode).writableEntries();
    if (link == null) {
      log.set(LogAttributes.WRITER, marker);
      log.set(LogAttributes.DETACHED, detach);
    } else {
      catalog
          .fs
          .internal()
          .detach(
              new Command.Detach(
                  link,
                  linkInode,
                  inode,
                  List.of(
                      new CommitFiles.Xattr(
                          VolumeFiles.WRITER_ATTRIBUTE, marker.toString().getBytes(UTF_8)),
                      new CommitFiles.Xattr(
                          VolumeFiles.ATTRIBUTE_PREFIX + LogAttributes.DETACHED,
                          detach.getBytes(UTF_8)))));
    }
    for (String entry : clientLists) {
      log.remove(entry);
    }
    // Until then, the old writer may serve reads that a successor's writes would make stale.
    Deadline trusted = new Deadline(catalog.world, TokenLeases.TOKEN_TRUST);
    Deadline deadline = new Deadline(catalog.world, LeaseSource.TAKEOVER_WAIT);
    while (catalog.fs.leaseHolder(inode).isPresent()
        && log.writerToken().equals(marker)
        && !(trusted.expired() && log.tryBreakLease(marker))) {
      if (!deadline.pause()) {
        throw new AshlarException(
            ErrorCode.TIMEOUT,
            "The writer of volume " + name + " keeps its lease: stop that process, or try again");
      }
    }
  }

  /** Removes only the link. The gateway that depends on it watches it. */
  public void revoke(Command.Unlink link, long linkInode) throws AshlarException {
    catalog.fs.internal().detach(new Command.Detach(link, linkInode, inode, List.of()));
  }
}
