package dev.ashlar.client.nio;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.concurrent.Turns;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.security.Credentials;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** A file system's connection to its cluster. It owns the open channels, streams and watchers. */
final class ClusterConnection {
  /** The grace period of a mount. */
  private static final Duration GRACE = Duration.ofMinutes(15);

  private final Runnable onClose;
  private final AshlarFileSystem client;
  private final PosixFileSystem posix;
  private final Owner owner;
  private final ChannelLocks locks;
  private final Turns turns;
  private final Retry retry;
  private final VolumeGuard volumes;
  private final Set<Closeable> resources = ConcurrentHashMap.newKeySet();
  private volatile boolean open = true;

  ClusterConnection(ClientConfig config, @Nullable Credentials credentials, Runnable onClose)
      throws IOException {
    this.onClose = onClose;
    this.client = AshlarFileSystem.connect(config, credentials);
    this.posix = new PosixFileSystem(client, PosixOptions.DEFAULT.withGrace(GRACE));
    this.owner = new Owner(config.uid(), config.gid());
    this.locks = new ChannelLocks(posix.locks());
    this.retry = Retry.whileServersAreAway(config.masterDeadline());
    this.turns = new Turns(Turns.MAX_RUNNING, () -> client.outage(config.masterDeadline()));
    this.volumes = new VolumeGuard(client);
  }

  AshlarFileSystem client() {
    checkOpen();
    return client;
  }

  PosixFileSystem posix() {
    checkOpen();
    return posix;
  }

  /** Runs an operation on a path when it is its turn, and translates its error. */
  <T> T call(Path path, Calls.Call<T, IOException> call) throws IOException {
    try {
      return turns.inTurn(Uninterruptible::call, call);
    } catch (AshlarException e) {
      throw Errors.translate(path, e);
    }
  }

  boolean isOpen() {
    return open;
  }

  VolumeGuard volumes() {
    return volumes;
  }

  Owner owner() {
    return owner;
  }

  Retry retry() {
    return retry;
  }

  ChannelLocks locks() {
    return locks;
  }

  synchronized <T extends Closeable> T track(T resource) {
    checkOpen();
    resources.add(resource);
    return resource;
  }

  void untrack(Closeable resource) {
    resources.remove(resource);
  }

  void checkOpen() {
    if (!open) {
      throw new ClosedFileSystemException();
    }
  }

  synchronized void close() throws IOException {
    if (!open) {
      return;
    }
    open = false;
    onClose.run();
    Uninterruptible.run(() -> {
      try (client;
          posix) {
        closeAll(List.copyOf(resources));
      }
    });
  }

  /** Closes every resource, then throws the first failure. */
  static void closeAll(List<Closeable> all) throws IOException {
    IOException first = null;
    for (Closeable resource : all) {
      try {
        resource.close();
      } catch (IOException e) {
        if (first == null) {
          first = e;
        } else {
          first.addSuppressed(e);
        }
      }
    }
    if (first != null) {
      throw first;
    }
  }
}
