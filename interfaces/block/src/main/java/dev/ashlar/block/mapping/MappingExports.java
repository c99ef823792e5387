package dev.ashlar.block.mapping;

import dev.ashlar.block.nbd.Exports;
import dev.ashlar.block.nbd.SpaceWaiters;
import dev.ashlar.cli.Description;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.volume.catalog.ChangeFeed;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Exports the mappings of a set by their labels. */
final class MappingExports implements Exports {
  private static final String ENDED =
      "The volume was taken by another host, detached by force, replaced or removed; unmap it here";
  private static final Duration EARLIER_CONNECTION_TIMEOUT = Duration.ofMinutes(1);

  private final MappingSet set;
  private final AshlarFileSystem fs;
  private final VolumeService volumes;
  private final VolumeHost host;
  private final SpaceWaiters spaceWaiters;
  private final ChangeFeed changes;

  /** The directories of the mappings that have a connection. */
  private final Set<Path> connected = ConcurrentHashMap.newKeySet();

  /** By the name of each connected export. */
  private final Map<String, OperationObserver> observers = new ConcurrentHashMap<>();

  MappingExports(
      MappingSet set,
      AshlarFileSystem fs,
      VolumeService volumes,
      VolumeHost host,
      SpaceWaiters spaceWaiters) {
    this.spaceWaiters = spaceWaiters;
    this.volumes = volumes;
    this.set = set;
    this.fs = fs;
    this.host = host;
    changes =
        new ChangeFeed(
            fs, RealWorld.INSTANCE, () -> fs.resolve(VolumeFiles.DIRECTORY).attr().inode());
  }

  /** The volume's name is for the log. */
  static String name(Mapping mapping) {
    return mapping.volume() + "/" + mapping.label();
  }

  /** Receives the requests of an export that has just been opened. */
  OperationObserver observer(String name) {
    return observers.getOrDefault(name, (_, _, _, _) -> {});
  }

  @Override
  public List<String> names() {
    return List.of();
  }

  @Override
  public Description describe(String name) throws AshlarException {
    throw new AshlarException(ErrorCode.NOT_FOUND, "This gateway serves only mapped volumes");
  }

  /** Fails with PERMISSION only if the mapping must never continue. */
  @Override
  public Use open(String name, boolean readOnly, Client client) throws AshlarException {
    try {
      Optional<Mapping> mapping = Mapping.find(set, name.substring(name.indexOf('/') + 1));
      Use use = mapping.isPresent() ? open(mapping.get(), client.address()) : null;
      if (use != null) {
        return use;
      }
    } catch (IOException | InterruptedException e) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, Program.explain(e), e);
    }
    throw new AshlarException(ErrorCode.PERMISSION, ENDED);
  }

  /**
   * Waits for the requests of the previous connection. A write among them could otherwise be
   * applied after its repetition and its successors.
   */
  private @Nullable Use open(Mapping mapping, String client)
      throws IOException, InterruptedException {
    if (!Deadline.await(EARLIER_CONNECTION_TIMEOUT, () -> connected.add(mapping.directory()))) {
      throw new FailedException(
          "Earlier requests to "
              + mapping.volume()
              + " are still waiting for the cluster; try again");
    }
    VolumeConnection connection = null;
    Use use = null;
    try {
      connection =
          mapping.continues(volumes.attacher().catalog()) ? connect(mapping, client) : null;
      if (connection != null
          && mapping.continues(
              volumes.attacher().catalog())) { // from now on, the gateway notices a detach
        VolumeConnection opened = connection;
        MappingMonitor monitor =
            new MappingMonitor(
                mapping, fs, volumes, opened, changes, () -> spaceWaiters.isWaiting(name(mapping)));
        observers.put(name(mapping), monitor.observer());
        use =
            new Use(
                opened.device(),
                _ -> {
                  observers.remove(name(mapping));
                  monitor.close();
                  release(mapping, opened);
                },
                opened.revoked(),
                opened::beforeChange);
      }
      return use;
    } finally {
      if (use == null) {
        release(mapping, connection);
      }
    }
  }

  private @Nullable VolumeConnection connect(Mapping mapping, String client) throws IOException {
    VolumeRef volume = VolumeRef.parse(mapping.volume());
    try {
      return host.connectMapping(volume, mapping.ticket(), client);
    } catch (AshlarException e) {
      if (!mapping.continues(volumes.attacher().catalog())) {
        return null;
      }
      throw switch (e.code()) {
        case DATA_LOST ->
            new FailedException(
                "Volume "
                    + volume
                    + " has lost recent writes. Bring back the failed disks, run "
                    + ShellWords.command("ashlar volume salvage %s", volume)
                    + ", or map an earlier state with --read-only",
                e);
        case TOO_LARGE ->
            new FailedException(
                "This host has too many mapped volumes: unmap one, or add --log with a new file to start further processes",
                e);

        default -> e;
      };
    }
  }

  private void release(Mapping mapping, @Nullable VolumeConnection connection) {
    try {
      if (connection != null) {
        connection.close();
      }
    } finally {
      connected.remove(mapping.directory());
    }
  }

  @Override
  public void listening(SocketAddress address) {
    host.listening(address);
  }

  @Override
  public long memoryBytes() {
    return MappingProcesses.GATEWAY_MEMORY_BYTES;
  }
}
