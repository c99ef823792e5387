package dev.ashlar.client;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.client.internal.session.ClientSettings;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.PeerIdentity;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The addresses, timeouts and resource limits of a client.
 *
 * @param masters client addresses of the masters as host:port; the client learns of missing ones
 *     from those given
 * @param masterDeadline how long an operation retries at the masters before it fails
 * @param masterTry the timeout of one attempt at one master; administrative actions are exempt
 * @param blockTimeout the timeout of one request to a chunk server
 * @param memoryBytes the limit on off-heap memory, which applies separately to encoding, write-back
 *     buffers and reading
 * @param readAheadBytes how far a sequential reader fetches ahead
 * @param hedgeShare the budget for hedged reads, as a fraction of all read requests
 * @param uid the owner of the files that this client creates
 * @param gid the group of the files that this client creates
 * @param packBytes files up to this size, at most 4 MiB, share a chunk with others that are put
 *     concurrently; 0 turns this off
 * @param packFiles the fewest concurrent files that share a chunk
 */
public record ClientConfig(
    List<String> masters,
    Duration masterDeadline,
    Duration masterTry,
    Duration blockTimeout,
    long memoryBytes,
    long readAheadBytes,
    double hedgeShare,
    int uid,
    int gid,
    int packBytes,
    int packFiles) {
  /** Client port of the first master of a local cluster. */
  public static final int DEFAULT_PORT = 7420;

  /** The maximum number of masters in a local cluster, whose client ports are consecutive. */
  static final int LOCAL_MASTERS = 5;

  /** The default of {@link #packBytes}. */
  public static final int PACK_BYTES = 128 << 10;

  static final long MIN_MEMORY_BYTES = 16L << 20;

  static {
    // Every use of the library begins with this class.
    HostJvm.startLoggingQuietly();
  }

  /**
   * Throws IllegalArgumentException for a bad address, too little memory or too large a pack size.
   */
  public ClientConfig {
    masters = List.copyOf(masters);
    if (masters.isEmpty()) {
      throw new IllegalArgumentException("At least one master address is needed, as host:port");
    }
    for (String master : masters) {
      port(master);
    }
    if (memoryBytes < MIN_MEMORY_BYTES) {
      throw new IllegalArgumentException(
          "A client needs at least "
              + MIN_MEMORY_BYTES
              + " bytes of memory for transfers, but was given "
              + memoryBytes);
    }
    if (packBytes < 0 || packBytes > PackWriter.MAX_BYTES) {
      throw new IllegalArgumentException(
          "Files of up to "
              + PackWriter.MAX_BYTES
              + " bytes can share chunks with others, but "
              + packBytes
              + " was given");
    }
  }

  /**
   * Settings that suit most clients. The memory bound is a quarter of the JVM's limit for direct
   * memory, from 16 to 96 MiB.
   *
   * @param masters as host:port
   */
  public static ClientConfig of(List<String> masters) {
    long memory = Math.clamp(HostJvm.directMemoryLimit() / 4, MIN_MEMORY_BYTES, 96L << 20);
    return new ClientConfig(
        masters,
        Duration.ofSeconds(60),
        Duration.ofSeconds(5),
        Duration.ofSeconds(30),
        memory,
        Math.min(18L << 20, memory / 2),
        0.05,
        0,
        0,
        PACK_BYTES,
        2);
  }

  /** As {@link #of(List)} from a comma-separated list. */
  public static ClientConfig of(String masters) {
    return of(
        Arrays.stream(masters.split(",", -1))
            .map(String::strip)
            .filter(s -> !s.isEmpty())
            .toList());
  }

  /** Sets how long an operation waits for the masters. The default is 60 s. */
  public ClientConfig withMasterDeadline(Duration d) {
    return with(d, blockTimeout, memoryBytes, uid, gid);
  }

  /** Sets the timeout of one request to a chunk server. The default is 30 s. */
  public ClientConfig withBlockTimeout(Duration d) {
    return with(masterDeadline, d, memoryBytes, uid, gid);
  }

  /** Sets the limit of each of the three pools of direct memory, which is at least 16 MiB. */
  public ClientConfig withMemoryBytes(long bytes) {
    return with(masterDeadline, blockTimeout, bytes, uid, gid);
  }

  private ClientConfig with(Duration deadline, Duration timeout, long memory, int user, int group) {
    return new ClientConfig(
        masters,
        deadline,
        masterTry,
        timeout,
        memory,
        readAheadBytes,
        hedgeShare,
        user,
        group,
        packBytes,
        packFiles);
  }

  /** Sets the owner and the group of new files. The default is 0:0. */
  public ClientConfig withOwner(int newUid, int newGid) {
    return with(masterDeadline, blockTimeout, memoryBytes, newUid, newGid);
  }

  /** With the uid and gid of the credentials, if they have them. */
  public ClientConfig withOwnerOf(@Nullable Credentials credentials) {
    if (credentials == null) {
      return this;
    }
    PeerIdentity own = credentials.identity();
    return withOwner(
        Objects.requireNonNullElse(own.uid(), uid), Objects.requireNonNullElse(own.gid(), gid));
  }

  /** Sets {@link #packBytes} and {@link #packFiles}. */
  public ClientConfig withPacking(int bytes, int files) {
    return new ClientConfig(
        masters,
        masterDeadline,
        masterTry,
        blockTimeout,
        memoryBytes,
        readAheadBytes,
        hedgeShare,
        uid,
        gid,
        bytes,
        files);
  }

  ClientSettings settings() {
    return new ClientSettings(
        masterDeadline,
        masterTry,
        blockTimeout,
        memoryBytes,
        readAheadBytes,
        uid,
        gid,
        packBytes,
        packFiles);
  }

  /**
   * The masters to try: those given; for a single loopback address also the ports of the other
   * masters of a local cluster.
   */
  List<String> candidates() throws AshlarException {
    if (masters.size() > 1) {
      return masters;
    }
    String only = masters.getFirst();
    String host = only.substring(0, only.lastIndexOf(':'));
    int port = port(only);
    if (!isLoopback(host)) {
      return masters;
    }
    List<String> all = new ArrayList<>();
    for (int i = 0; i < LOCAL_MASTERS && port + i <= 65535; i++) {
      all.add(host + ":" + (port + i));
    }
    return all;
  }

  private static boolean isLoopback(String host) throws AshlarException {
    try {
      return InetAddress.getByName(host).isLoopbackAddress();
    } catch (UnknownHostException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "The master's host name '" + host + "' is unknown: check the address",
          e);
    }
  }

  private static int port(String address) {
    int colon = address.lastIndexOf(':');
    int port;
    try {
      port = Integer.parseInt(address.substring(colon + 1));
    } catch (NumberFormatException e) {
      port = 0;
    }
    if (colon < 1 || port < 1 || port > 65535) {
      throw new IllegalArgumentException(
          "'"
              + address
              + "' is not an address of a master: write host:port, for example 127.0.0.1:"
              + DEFAULT_PORT);
    }
    return port;
  }
}
