package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The file {@code peers} in a member's directory, with the last addresses of the other members. The
 * metadata has them too, but may be incomplete until there is a leader.
 *
 * @param cluster the id of the cluster, or 0 before its first leader
 */
public record PeerFile(long cluster, List<Entry> entries) {

  /**
   * @param peer its addresses are empty if it has never answered
   * @param configured what --peers said about this master then, or null
   */
  public record Entry(Peer peer, @Nullable Peer configured) {}

  /** Returns null if the file is missing or damaged. */
  public static @Nullable PeerFile read(Path directory) {
    try {
      return Files.exists(file(directory).path()) ? file(directory).read() : null;
    } catch (IOException e) {
      LoggerFactory.getLogger(PeerFile.class)
          .warn("Cannot read {}: {}", file(directory).path(), e.toString());
      return null;
    }
  }

  /**
   * The other masters at a start, by name. A stored address replaces the configured one, unless the
   * operator has changed that since.
   */
  public static Map<String, Peer> othersOf(MasterConfig config) {
    Map<String, Peer> others = new LinkedHashMap<>();
    config.others().forEach(peer -> others.put(peer.name(), peer));
    PeerFile stored = read(config.dir());
    for (Entry entry : stored == null ? List.<Entry>of() : stored.entries) {
      if (!entry.peer.clientAddress().isEmpty()) {
        others.merge(
            entry.peer.name(),
            entry.peer,
            (now, last) -> now.equals(entry.configured) ? last : now);
      }
    }
    return others;
  }

  static PeerFile of(long cluster, MasterConfig config, List<Peer> others) {
    Map<String, Peer> configured = new LinkedHashMap<>();
    config.others().forEach(peer -> configured.put(peer.name(), peer));
    return new PeerFile(
        cluster, others.stream().map(p -> new Entry(p, configured.get(p.name()))).toList());
  }

  public void write(Path directory) throws IOException {
    file(directory).write(this);
  }

  private static ChecksummedFile<PeerFile> file(Path directory) {
    return new ChecksummedFile<>(directory.resolve("peers"), PeerFile.class);
  }
}
