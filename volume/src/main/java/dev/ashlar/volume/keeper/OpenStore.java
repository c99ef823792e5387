package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.files.LeasedStore;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.store.Store;
import dev.ashlar.volume.store.StoreRoot;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A volume's store while the volume-cleaner job has it open for writing. It owns the leases of the
 * store's files. It also knows the {@link FrozenLog} copies of the logs that the store has
 * <i>absorbed</i>, that is, whose content it has taken over.
 */
final class OpenStore implements AutoCloseable {
  private static final long CACHE_BYTES = 8 << 20;

  final long id;
  final LeasedStore files;
  final Store store;
  private final Map<StoreName, Attr> logs = new HashMap<>();

  OpenStore(VolumeDirectory directory, long id, List<VolumeDirectory.Link> links)
      throws AshlarException {
    this.id = id;
    files = new LeasedStore(directory, links);
    try {
      store =
          new Store(files, CACHE_BYTES, Store.PAGE_ROWS, () -> directory.world().wallMs() / 1000);
    } catch (AshlarException | RuntimeException e) {
      files.close();
      throw e;
    }
    update(links);
  }

  /** Takes the links and the frozen logs from a new listing. */
  void update(List<VolumeDirectory.Link> links) {
    files.noteLinks(links);
    logs.clear();
    links.stream()
        .filter(link -> link.name().kind() == StoreName.Kind.LOG)
        .forEach(link -> noteLog(link.name(), link.file()));
  }

  void noteLog(StoreName name, Attr file) {
    logs.put(name, file);
  }

  /** The file of an absorbed log, if it is one of this volume. */
  @Nullable Attr logFile(String volume, StoreRoot.AbsorbedLog log) {
    return logs.get(new StoreName(volume, StoreName.Kind.LOG, id, log.token()));
  }

  @Override
  public void close() {
    files.close();
  }
}
