package dev.ashlar.cli.files;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.StorePolicies;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The part of {@code policy set} that reaches the data which a volume keeps with its snapshots. */
record VolumePolicyChange(AshlarFileSystem fs, Terminal terminal) {
  /**
   * Re-encodes that data, and prints the outcome.
   *
   * @param log a file that has the new policy
   * @return false, and does nothing, unless the file is a volume or one of its snapshots
   */
  boolean complete(String path, Attr log, String policy) throws IOException {
    Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
    if (!Paths.parent(path).equals(VolumeFiles.DIRECTORY) || catalog.row(log.inode()).isEmpty()) {
      return false;
    }
    String name = terminal.printable(Paths.name(path));
    List<Attr> files =
        Calls.orNull(() -> new StorePolicies(catalog).passOn(log.inode()), ErrorCode.PERMISSION);
    if (files == null) {
      throw new FailedException(
          "%s has the policy %s, but these credentials cannot re-encode the data that it shares with snapshots. The cluster does that in the background; to wait for it, repeat the command as an admin"
              .formatted(name, policy));
    }
    Map<String, List<Long>> byPolicy =
        files.stream()
            .collect(
                Collectors.groupingBy(
                    Attr::policy,
                    TreeMap::new,
                    Collectors.mapping(Attr::inode, Collectors.toList())));
    for (Map.Entry<String, List<Long>> each : byPolicy.entrySet()) {
      Compactor.finishReencoding(fs, each.getValue(), each.getKey());
    }
    terminal.out().println(name + " now uses " + policy + ".");
    byPolicy.keySet().stream()
        .filter(other -> !other.equals(policy))
        .forEach(other ->
            terminal
                .out()
                .println(
                    "The data that it shares has "
                        + other
                        + ": that is the strongest policy among the volume and its clones, or a lock keeps it."));
    return true;
  }
}
