package dev.ashlar.cli.files;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.StorePolicies;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The part of {@code policy set} that reaches the data which a volume keeps with its snapshots. */
record VolumePolicyChange(AshlarFileSystem fs, Terminal terminal) {
  boolean complete(String path, Attr log, String policy) throws IOException {
    if (rowOf(path, log) == null) {
      return false;
    }
    passOn(log, policy, terminal.printable(Paths.name(path)) + " now uses " + policy + ".");
    return true;
  }

  /**
   * Refuses to change a file of a store, and to take parity from it with the tree that it is in.
   */
  void requireNoStore(String path, String policy) throws IOException {
    boolean refused =
        Paths.parent(path).equals(VolumeFiles.DIRECTORY)
            && VolumeFiles.storeOf(Paths.name(path)).isPresent();
    if (Set.of("/", VolumeFiles.DIRECTORY).contains(path) && catalog().hasRows()) {
      List<VolumeReply.Store> stores =
          Calls.orElse(catalog()::stores, List.of(), ErrorCode.PERMISSION);
      refused =
          stores.stream()
              .flatMap(store -> store.files().stream())
              .filter(each -> each.row().kind() != StoreFileRow.Kind.LOG)
              .anyMatch(each -> parity(each.file().policy()) > parity(policy));
    }
    if (refused) {
      throw new FailedException(VolumeRefusals.storePolicy(path, policy));
    }
  }

  /**
   * A snapshot has no policy of its own. The command succeeds once its data has at least the parity
   * that was asked for.
   *
   * @return false, and does nothing, unless the file is the snapshot of a volume
   */
  boolean answerForSnapshot(String path, Attr file, String policy) throws IOException {
    VolumeReply.Volume volume = rowOf(path, file);
    if (volume == null || volume.snapshots().isEmpty()) {
      return false;
    }
    String name = terminal.printable(Paths.name(path));
    String present = volume.log().policy();
    if (parity(present) < parity(policy)
        && storeParity(volume.snapshots().getFirst()) < parity(policy)) {
      throw new FailedException(
          "%s has the policy of its volume, %s; to change that, run %s"
              .formatted(
                  name,
                  present,
                  ShellWords.command(
                      "ashlar policy set %s %s",
                      VolumeFiles.DIRECTORY + "/" + volume.row().name(), policy)));
    }
    passOn(volume.log(), present, name + " has the policy of its volume, " + present + ".");
    return true;
  }

  /**
   * The parity that a store gives to all data of a snapshot; 0 if it has only a part, or is closed
   * to the caller.
   */
  private int storeParity(VolumeReply.Snapshot snapshot) throws IOException {
    long store = snapshot.row().content().newest().store();
    VolumeReply.Store found =
        store == 0 || snapshot.file().size() > 0
            ? null
            : Calls.orNull(() -> catalog().store(store), ErrorCode.PERMISSION);
    return found == null
        ? 0
        : found.files().stream()
            .filter(each -> each.row().kind() != StoreFileRow.Kind.LOG)
            .mapToInt(each -> parity(each.file().policy()))
            .min()
            .orElse(0);
  }

  private static int parity(String policy) {
    return Policy.parse(policy).m();
  }

  private Catalog catalog() {
    return new Catalog(fs, RealWorld.INSTANCE);
  }

  private VolumeReply.@Nullable Volume rowOf(String path, Attr file) throws IOException {
    return Paths.parent(path).equals(VolumeFiles.DIRECTORY)
        ? catalog().row(file.inode()).orElse(null)
        : null;
  }

  private void passOn(Attr log, String policy, String outcome) throws IOException {
    List<Attr> files =
        Calls.orNull(() -> new StorePolicies(catalog()).passOn(log.inode()), ErrorCode.PERMISSION);
    if (files == null) {
      terminal.out().println(outcome);
      terminal
          .out()
          .println(
              "The data that it shares gets the strongest policy among the volume and its clones, in the background.");
      return;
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
    terminal.out().println(outcome);
    byPolicy.keySet().stream()
        .filter(other -> !other.equals(policy))
        .forEach(other ->
            terminal
                .out()
                .println(
                    "The data that it shares has "
                        + other
                        + ": that is the strongest policy among the volume and its clones, or a lock keeps it."));
  }
}
