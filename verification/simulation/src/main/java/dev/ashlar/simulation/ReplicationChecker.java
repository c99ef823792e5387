package dev.ashlar.simulation;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks the safety of the replicated log: all masters apply the same entries in the same order
 * with the same replies, each term has one leader, no command succeeds under a closed lease or runs
 * twice, and no disk is marked failed without an injected fault.
 */
final class ReplicationChecker {
  private final List<Long> hashes = new ArrayList<>();
  private final Map<Long, String> leaders = new HashMap<>();
  private final Set<Long> closed = new HashSet<>();
  private final Map<RequestId, Integer> executed = new HashMap<>();

  private final Set<Long> harmed;

  private record RequestId(long client, long seq) {}

  /**
   * @param harmed the disks that had a fault injected, and so may fail
   */
  ReplicationChecker(Set<Long> harmed) {
    this.harmed = harmed;
  }

  /** Starts a new history after an index. */
  void restart(long index) {
    while (hashes.size() < index) {
      hashes.add(0L);
    }
    hashes.subList((int) index, hashes.size()).clear();
    leaders.clear();
    closed.clear();
    executed.clear();
  }

  void leads(String master, long term) {
    String other = leaders.put(term, master);
    if (other != null && !other.equals(master)) {
      throw new Violation("Term " + term + " has two leaders: " + other + " and " + master);
    }
  }

  void applied(String master, long index, RaftDisk.Entry entry, List<byte[]> replies) {
    long hash = entry.term() * 31 + entry.timeNs();
    for (byte[] c : entry.commands()) {
      hash = hash * 1_000_003 + Arrays.hashCode(c);
    }
    for (byte[] r : replies) {
      hash = hash * 1_000_003 + Arrays.hashCode(r);
    }
    if (index > hashes.size() + 1) {
      throw new Violation(master + " applied entry " + index + " that nobody committed");
    }
    if (index == hashes.size() + 1) {
      hashes.add(hash);
      for (int i = 0; i < replies.size(); i++) {
        checkNewEntry(entry.commands().get(i), replies.get(i));
      }
    } else if (hashes.get((int) index - 1) != hash) {
      throw new Violation(master + " answers entry " + index + " differently than others did");
    }
  }

  private void checkNewEntry(byte[] command, byte[] reply) {
    try {
      LogCommand c = RecordCodec.decodeTagged(LogCommand.class, command);
      Message r = SimNetwork.decode(reply);
      boolean repeated = false;
      if (c instanceof LogCommand.ClientCommand m && !(r instanceof ErrorReply)) {
        Integer before = executed.put(new RequestId(m.client(), m.seq()), Arrays.hashCode(reply));
        if (before != null && before != Arrays.hashCode(reply)) {
          throw new Violation("What a client asked once was carried out twice: " + m);
        }
        repeated = before != null; // a retry gets the old reply, even if its lease is closed
      }
      if (c instanceof LogCommand.CloseLeases m) {
        Arrays.stream(m.epochs()).forEach(closed::add);
      } else if (c instanceof LogCommand.ClientCommand m
          && !(r instanceof ErrorReply)
          && !repeated
          && closed.contains(epoch(m.command()))) {
        throw new Violation("Under a closed lease this went through: " + m.command());
      }
      if (c instanceof LogCommand.SetDiskState m
          && m.state() == DiskState.FAILED
          && !harmed.contains(m.disk())) {
        throw new Violation("Disk " + DiskName.id(m.disk()) + " was marked failed without a fault");
      }
    } catch (DecodeException e) {
      throw new Violation("A committed command cannot be read", e);
    }
  }

  /** Returns the lease epoch that a command requires, or 0. */
  private static long epoch(Command c) {
    return switch (c) {
      case CommitFiles m -> m.epoch();
      case Command.Truncate m -> m.epoch();
      default -> 0;
    };
  }
}
