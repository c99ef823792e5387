package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * {@linkplain Recall Recalls} the mappings of snapshots before a removal or a rename. The masters
 * then refuse that operation if a snapshot is still held.
 */
public record SnapshotRecall(Catalog catalog) {
  /** Waits until no unused mapping holds a snapshot. */
  public void ofSnapshot(VolumeRef snapshot) throws AshlarException {
    awaitRelease(snapshot.toString(), snapshot::equals);
  }

  /** Waits until no unused mapping holds a snapshot of a volume. */
  public void ofSnapshots(VolumeRef volume) throws AshlarException {
    awaitRelease(volume + "@", _ -> true);
  }

  private void awaitRelease(String prefix, Predicate<VolumeRef> selected) throws AshlarException {
    Recall recall = new Recall(catalog.fs, catalog.world);
    List<VolumeRef> held;
    do {
      held =
          catalog.protections(prefix).entrySet().stream()
              .filter(entry -> selected.test(entry.getKey()) && isHeldOpen(entry.getValue()))
              .map(entry -> entry.getKey())
              .toList();
      for (VolumeRef snapshot : held) {
        Optional<Attr> log = catalog.find(snapshot);
        if (log.isPresent()) {
          request(recall, log.get().inode());
        }
      }
    } while (!held.isEmpty() && recall.pause());
  }

  /** Only the masters give a holder a name with '#', for a hold that ends with its client. */
  private static boolean isHeldOpen(TreeReply.Protection protection) {
    return protection.holders().stream().anyMatch(holder -> holder.contains("#"));
  }

  /** A client with read-only credentials has no address or description, and may be a mapping. */
  private void request(Recall recall, long inode) throws AshlarException {
    if (new ClientRegistry(catalog)
        .clients(inode).stream()
            .anyMatch(client -> client.address() == null || Recall.isMapping(client.gateway()))) {
      recall.request(inode);
    }
  }
}
