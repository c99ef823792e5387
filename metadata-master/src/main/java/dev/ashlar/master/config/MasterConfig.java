package dev.ashlar.master.config;

import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.server.ClusterBootstrap;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.security.Credentials;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The startup configuration of one master.
 *
 * @param name permanently bound to the directory; a master that lost its directory needs a new name
 * @param clientAddress host:port on which it listens for clients, chunk servers and other masters
 * @param raftAddress host:port for Raft between masters
 * @param peers all masters of a new cluster, optionally including this one; with {@code join},
 *     masters of the running cluster
 * @param join whether to join a running cluster (see {@link ClusterBootstrap}); used only while the
 *     directory is new
 * @param policy the default policy of a new cluster, in text form
 * @param credentials null to run without TLS and authentication
 * @param requireEncryption whether to refuse a directory that dm-crypt does not encrypt
 * @param archive whether it keeps an archive of the metadata on the disks while it leads
 */
public record MasterConfig(
    String name,
    Path dir,
    String clientAddress,
    String raftAddress,
    List<Peer> peers,
    boolean join,
    String policy,
    Timing timing,
    RaftSettings raft,
    PlacementSettings placement,
    @Nullable Credentials credentials,
    boolean requireEncryption,
    boolean archive) {
  public static final String DEFAULT_POLICY = "rs-6-3";

  /** Another master. With {@code join} only the client address matters. */
  public record Peer(String name, String raftAddress, String clientAddress) {}

  public MasterConfig {
    if (!name.matches("[A-Za-z0-9._-]{1,100}")) {
      throw new IllegalArgumentException(
          "A master's name has up to 100 letters, digits, dots, dashes and underscores, not '"
              + name
              + "'");
    }
    if (Policy.parse(policy).ssd()) {
      throw new IllegalArgumentException(Policies.noSsdDefault(Policy.parse(policy)));
    }
    peers = List.copyOf(peers);
  }

  /** With defaults for everything else. */
  public static MasterConfig of(
      String name, Path dir, String clientAddress, String raftAddress, List<Peer> peers) {
    return new MasterConfig(
        name,
        dir,
        clientAddress,
        raftAddress,
        peers,
        false,
        DEFAULT_POLICY,
        Timing.DEFAULT,
        RaftSettings.DEFAULT,
        PlacementSettings.DEFAULT,
        null,
        false,
        true);
  }

  /** Whether the directory's file system has under 256 MiB free, or 5 % of a small one. */
  public boolean isDiskFull() {
    File directory = dir.toFile();
    return directory.getUsableSpace() < Math.min(256L << 20, directory.getTotalSpace() / 20);
  }

  public MasterConfig as(String newName, boolean joins) {
    return new MasterConfig(
        newName,
        dir,
        clientAddress,
        raftAddress,
        peers,
        joins,
        policy,
        timing,
        raft,
        placement,
        credentials,
        requireEncryption,
        archive);
  }

  /** The peers that are not this master. */
  public List<Peer> others() {
    return peers.stream()
        .filter(p -> !p.name().equals(name) && !p.clientAddress().equals(clientAddress))
        .toList();
  }
}
