package dev.ashlar.master.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.backup.RestoredTransfer;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.config.MasterIdentity.Founder;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * Decides how a master with a new directory enters the Raft group. Raft's safety depends on the
 * directory's content, so a master that lost its directory must never vote under its old name.
 * Before it starts Raft, a master with a new directory therefore queries the other masters:
 *
 * <ul>
 *   <li>If all of them are new too, this is the first start of a cluster. Each master records every
 *       incarnation, and the group id is derived from them.
 *   <li>If one already belongs to a cluster and has recorded this incarnation, it merely started
 *       earlier.
 *   <li>If one has recorded another incarnation under this name, the directory was lost. Startup
 *       fails with instructions for replacing the master.
 *   <li>If one was recovered to a newer state, this master first takes that state from it.
 *   <li>If one does not respond, this master waits, because that one might know of an earlier
 *       incarnation.
 * </ul>
 *
 * <p>A master started with {@code --join} takes the group id from the leader, and can vote once the
 * leader adds it. This class is deterministic and does its I/O to peers through {@link PeerClient}.
 */
public final class ClusterBootstrap {
  /**
   * Asks a master for its identity; when joining, asks the leader that it names. Fails with
   * UNAVAILABLE, TIMEOUT or NOT_LEADER while there is no answer.
   */
  @FunctionalInterface
  interface PeerClient {
    Introduced introduce(Peer peer) throws AshlarException;
  }

  /** Replaces the recovered state of this master by the newer one of a peer. */
  @FunctionalInterface
  interface Fetcher {
    void fetch(Peer peer, String backup) throws AshlarException;
  }

  private final MasterConfig config;
  private final Fetcher fetcher;
  private final PeerClient ask;
  private final Map<String, Long> incarnations = new LinkedHashMap<>();
  private String waitingFor = "";

  ClusterBootstrap(MasterConfig config, PeerClient ask, Fetcher fetcher) {
    this.fetcher = fetcher;
    this.config = config;
    this.ask = ask;
  }

  /** Names the masters that the last {@link #attempt} was waiting for. */
  String waitingFor() {
    return waitingFor;
  }

  /**
   * Queries each peer once.
   *
   * @return the identity with its Raft group, or unchanged if a peer must be waited for
   * @throws AshlarException if this directory can never vote under this name
   */
  MasterIdentity attempt(MasterIdentity me) throws AshlarException {
    String backup = RestoredDirectory.pendingBackup(config.dir());
    if (config.join() && !backup.isEmpty()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          config.dir()
              + " holds a restored backup and cannot join running masters: leave out --join, or join with an empty directory");
    }
    return config.join() ? join(me) : form(me, backup);
  }

  private MasterIdentity join(MasterIdentity me) throws AshlarException {
    if (config.others().isEmpty()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Master "
              + me.name()
              + " has --join but no other master to contact: list one in --peers");
    }
    List<String> silent = new ArrayList<>();
    for (Peer p : config.others()) {
      try {
        Introduced r = ask.introduce(p);
        if (r.callerKnownAs() != 0 && r.callerKnownAs() != me.incarnation()) {
          throw used(me.name(), r.name());
        }
        if (r.formed()) {
          return me.formed(r.raftGroup(), List.of());
        }
        silent.add(p.name() + " (belongs to no cluster yet)");
      } catch (AshlarException e) {
        silent.add(orThrow(e, p));
      }
    }
    waitingFor = String.join(", ", silent);
    return me;
  }

  private MasterIdentity form(MasterIdentity me, String backup) throws AshlarException {
    List<String> silent = new ArrayList<>();
    String formedWithoutMe = "";
    for (Peer p : config.others()) {
      try {
        Introduced r = ask.introduce(p);
        if (!r.name().equals(p.name())) {
          throw new AshlarException(
              ErrorCode.INVALID,
              "The master at "
                  + p.clientAddress()
                  + " is named '"
                  + r.name()
                  + "', but it should be '"
                  + p.name()
                  + "': correct the list of masters");
        }
        incarnations.put(p.name(), r.incarnation());
        if (r.formed() && r.callerKnownAs() == me.incarnation()) {
          // Copy the peers that were not queried yet: an unrecorded master cannot be replaced.
          r.founders().forEach(f -> incarnations.put(f.name(), f.incarnation()));
          return me.formed(r.raftGroup(), founders(me));
        }
        if (r.callerKnownAs() != 0 && r.callerKnownAs() != me.incarnation()) {
          throw lost(me.name(), r.name());
        }
        if (r.formed()) {
          formedWithoutMe = r.name();
        } else if (RestoredTransfer.isNewer(r.restoredFrom(), backup)) {
          fetcher.fetch(p, r.restoredFrom());
          return me; // the next attempt compares the new state
        } else if (RestoredTransfer.isNewer(backup, r.restoredFrom())) {
          silent.add(p.name() + " (fetches the newer metadata)");
        } else if (!r.restoredFrom().equals(backup)) {
          throw new AshlarException(
              ErrorCode.INVALID,
              "Master "
                  + me.name()
                  + " starts from "
                  + origin(backup)
                  + ", but "
                  + r.name()
                  + " starts from "
                  + origin(r.restoredFrom())
                  + ": restore the same backup into an empty directory on every master");
        }
      } catch (AshlarException e) {
        silent.add(orThrow(e, p));
      }
    }
    waitingFor = String.join(", ", silent);
    if (!silent.isEmpty()) {
      return me;
    }
    if (!formedWithoutMe.isEmpty()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Master "
              + me.name()
              + " is new, but "
              + formedWithoutMe
              + " belongs to a cluster that was formed without it: start it with --join and run "
              + ShellWords.command(
                  "ashlar masters add %s %s %s",
                  me.name(), config.raftAddress(), config.clientAddress()));
    }
    List<Founder> founders = founders(me);
    return me.formed(groupOf(founders), founders);
  }

  private static String origin(String backup) {
    return backup.isEmpty() ? "an empty directory" : backup;
  }

  private List<Founder> founders(MasterIdentity me) {
    List<Founder> all = new ArrayList<>();
    all.add(new Founder(me.name(), config.raftAddress(), config.clientAddress(), me.incarnation()));
    for (Peer p : config.others()) {
      all.add(
          new Founder(
              p.name(),
              p.raftAddress(),
              p.clientAddress(),
              incarnations.getOrDefault(p.name(), 0L)));
    }
    all.sort(Comparator.comparing(Founder::name));
    return all;
  }

  /** Derives a group id that is the same on all founders and unique to this cluster. */
  private static String groupOf(List<Founder> founders) {
    StringBuilder text = new StringBuilder("ashlar");
    founders.forEach(f -> text.append(' ').append(f.name()).append(' ').append(f.incarnation()));
    return UUID.nameUUIDFromBytes(text.toString().getBytes(UTF_8)).toString();
  }

  private static String orThrow(AshlarException e, Peer p) throws AshlarException {
    if (!Retry.isTemporary(e)) {
      throw e;
    }
    return p.name() + " at " + p.clientAddress();
  }

  private AshlarException lost(String name, String by) {
    return new AshlarException(
        ErrorCode.INVALID,
        "Master "
            + name
            + " has an empty directory ("
            + config.dir()
            + "), but "
            + by
            + " says that it already belongs to the cluster. Its log and vote are lost, so it must not vote under this name again. "
            + "Start a master under a new name with an empty directory and --join, and run "
            + ShellWords.command(
                "ashlar masters replace %s NEW-NAME RAFT-ADDRESS CLIENT-ADDRESS", name));
  }

  private static AshlarException used(String name, String by) {
    return new AshlarException(
        ErrorCode.EXISTS,
        "The name "
            + name
            + " was used before in the cluster of "
            + by
            + ", and a name is never used twice: choose another one");
  }
}
