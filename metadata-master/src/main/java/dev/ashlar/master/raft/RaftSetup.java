package dev.ashlar.master.raft;

import dev.ashlar.master.raft.Replicator.Member;
import dev.ashlar.protocol.security.Credentials;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Who this master is in Raft.
 *
 * @param name peer id; bound to this directory for ever
 * @param group id of the masters' Raft group
 * @param dir the library keeps its log in {@code dir/raft}; the live store is {@code dir/live}
 * @param raftAddress host:port to listen on, as the other masters know it
 * @param members at the group's formation, this one included; empty for one that joins later. Only
 *     looked at at the very first start
 * @param addresses where masters are now, by name, if that may be elsewhere than the log says
 */
public record RaftSetup(
    String name,
    UUID group,
    Path dir,
    String raftAddress,
    List<Member> members,
    Map<String, String> addresses,
    RaftSettings settings,
    @Nullable Credentials credentials) {
  /** Without TLS. */
  public RaftSetup(
      String name,
      UUID group,
      Path dir,
      String raftAddress,
      List<Member> members,
      Map<String, String> addresses,
      RaftSettings settings) {
    this(name, group, dir, raftAddress, members, addresses, settings, null);
  }
}
