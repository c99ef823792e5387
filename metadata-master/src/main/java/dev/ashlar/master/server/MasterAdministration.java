package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.raft.Replicator.Member;
import dev.ashlar.master.state.cluster.Roster;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MonitorRequest.RejoinMaster;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Runs the operator's actions on masters: snapshots, leadership transfer and membership changes.
 * Calls take seconds and run on one thread. Every action can be repeated after a failure.
 */
record MasterAdministration(MasterConfig config, Metadata metadata, PeerClient others) {
  /**
   * Asks another master for its identity. Fails with UNAVAILABLE, TIMEOUT or RETRY if it is down.
   */
  @FunctionalInterface
  interface PeerClient {
    Introduced introduce(String address, long incarnation) throws AshlarException;
  }

  /** The placeholder incarnation of a removed master that never registered. */
  private static final long UNKNOWN_INCARNATION = 1;

  private static final Duration JOIN_WAIT = Duration.ofSeconds(20);

  /** Runs a request, which may take minutes, and returns a message for the admin. */
  String run(AdminRequest.OfMasters request) throws AshlarException {
    return switch (request) {
      case AdminRequest.WriteSnapshot _ -> metadata.replicator().snapshot();
      case AdminRequest.TransferLeadership(String master) -> {
        metadata.replicator().transfer(master);
        if (!master.equals(config.name())) {
          // Only a leader can add the action to the history.
          throw new AshlarException(ErrorCode.NOT_LEADER, "the new leader answers the retry");
        }
        yield "Master " + master + " is now the leader";
      }
      case AdminRequest.AddMaster m -> {
        add(m.name(), m.raftAddress(), m.clientAddress());
        yield "Master " + m.name() + " is now a member";
      }
      case AdminRequest.RemoveMaster(String name) -> {
        remove(name);
        yield "Master " + name + " was removed";
      }
      case AdminRequest.ReplaceMaster m -> {
        replace(m.old(), m.name(), m.raftAddress(), m.clientAddress());
        yield "Master " + m.name() + " replaced " + m.old();
      }
    };
  }

  /** See {@link RejoinMaster}. */
  String rejoin(RejoinMaster m) throws AshlarException {
    List<String> members = metadata.replicator().members().stream().map(Member::name).toList();
    if (members.contains(m.name())) {
      return "Master " + m.name() + " is a member";
    }
    for (String old : members) {
      if (addressOf(old).equals(m.clientAddress())) {
        replace(old, m.name(), m.raftAddress(), m.clientAddress());
        return "Master " + m.name() + " replaced " + old;
      }
    }
    if (members.size() >= m.masters()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "None of the masters %s had this address: run %s"
              .formatted(
                  members,
                  ShellWords.command(
                      "ashlar masters replace OLD %s %s %s",
                      m.name(), m.raftAddress(), m.clientAddress())));
    }
    add(m.name(), m.raftAddress(), m.clientAddress());
    return "Master " + m.name() + " is now a member";
  }

  /** A master's client address from the roster, or else from the peers; empty if it is unknown. */
  String addressOf(String name) {
    Roster.MasterRow row = metadata.read(t -> Roster.find(t, name));
    return row != null
        ? row.clientAddress()
        : config.peers().stream()
            .filter(p -> !name.isEmpty() && p.name().equals(name))
            .map(MasterConfig.Peer::clientAddress)
            .findFirst()
            .orElse("");
  }

  /** The highest feature level that a master supports. */
  int supportedLevel(String name) throws AshlarException {
    if (name.equals(config.name())) {
      return FeatureLevel.LATEST;
    }
    String known = addressOf(name);
    Introduced answer = others.introduce(known, 0);
    if (!answer.name().equals(name)) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "master " + answer.name() + " answers at " + known);
    }
    return answer.featureLevel();
  }

  private void add(String name, String raftAddress, String clientAddress) throws AshlarException {
    register(name, raftAddress, clientAddress);
    metadata.replicator().add(new Member(name, raftAddress));
  }

  /**
   * Adds a new master to the roster. It must already be running with an empty group, because adding
   * an unresponsive master would only time out.
   */
  private void register(String name, String raftAddress, String clientAddress)
      throws AshlarException {
    int colon = raftAddress.lastIndexOf(':');
    if (colon <= 0 || !raftAddress.substring(colon + 1).matches("[0-9]{1,5}")) {
      throw new AshlarException(
          ErrorCode.INVALID, "A Raft address is written HOST:PORT, not '" + raftAddress + "'");
    }
    Introduced i = waitForJoiner(name, clientAddress);
    if (i.featureLevel() < metadata.level()) {
      throw new AshlarException(
          ErrorCode.UNSUPPORTED_VERSION,
          "Master "
              + name
              + " does not support feature level "
              + metadata.level()
              + ": update it before adding it");
    }
    metadata.proposeAndWait(
        new LogCommand.RegisterMaster(name, i.incarnation(), raftAddress, clientAddress));
  }

  private Introduced waitForJoiner(String name, String address) throws AshlarException {
    try {
      return new Retry(RealWorld.INSTANCE, JOIN_WAIT).call(() -> introduceJoiner(name, address));
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "The new master %s is not ready at %s (%s): start it with --join first"
              .formatted(name, address, e.getMessage()),
          e);
    }
  }

  private Introduced introduceJoiner(String name, String address) throws AshlarException {
    Introduced i = others.introduce(address, 0);
    if (!i.name().equals(name)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The master at " + address + " is named '" + i.name() + "', not '" + name + "'");
    }
    if (!i.formed()) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "it has not found its cluster yet; was it started with --join and the address of a running master?");
    }
    return i;
  }

  private void remove(String name) throws AshlarException {
    if (metadata.read(t -> Roster.find(t, name)) == null
        && metadata.replicator().members().stream().noneMatch(m -> m.name().equals(name))) {
      throw new AshlarException(ErrorCode.NOT_FOUND, "There is no master named " + name);
    }
    handOverIfSelf(name);
    metadata.replicator().remove(name);
    retire(name);
  }

  /** Prevents the reuse of a name, even if its master never registered. */
  private void retire(String name) throws AshlarException {
    if (metadata.read(t -> Roster.find(t, name)) == null) {
      metadata.proposeAndWait(new LogCommand.RegisterMaster(name, UNKNOWN_INCARNATION, "", ""));
    }
    metadata.proposeAndWait(new LogCommand.RetireMaster(name));
  }

  private void replace(String old, String name, String raftAddress, String clientAddress)
      throws AshlarException {
    if (old.equals(name)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A new master needs a new name. To move master "
              + old
              + " with its directory, start it at its new address");
    }
    List<Member> members = metadata.replicator().members();
    Optional<Member> gone = members.stream().filter(m -> m.name().equals(old)).findAny();
    if (gone.isEmpty() && members.stream().noneMatch(m -> m.name().equals(name))) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "There is no master named "
              + old
              + ": the masters are "
              + members.stream().map(Member::name).toList());
    }
    if (gone.isPresent() && gone.get().raftAddress().equals(raftAddress)) {
      register(name, raftAddress, clientAddress);
      metadata.replicator().replace(old, new Member(name, raftAddress));
    } else {
      add(name, raftAddress, clientAddress);
      handOverIfSelf(old);
      metadata.replicator().remove(old);
    }
    retire(old);
  }

  /**
   * A leader does not remove itself. It transfers leadership and fails with NOT_LEADER, so that the
   * client retries on its successor.
   */
  private void handOverIfSelf(String name) throws AshlarException {
    if (!name.equals(config.name())) {
      return;
    }
    Replicator r = metadata.replicator();
    AshlarException last =
        new AshlarException(
            ErrorCode.UNAVAILABLE,
            "Master " + name + " is the leader and no other master is reachable to take over");
    for (String successor : r.reachable()) {
      try {
        r.transfer(successor);
        throw new AshlarException(ErrorCode.NOT_LEADER, "");
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.NOT_LEADER) {
          throw e;
        }
        last = e; // try the next master
      }
    }
    throw last;
  }
}
