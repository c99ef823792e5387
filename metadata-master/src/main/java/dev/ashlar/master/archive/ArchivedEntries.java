package dev.ashlar.master.archive;

import dev.ashlar.master.raft.log.Entry;
import dev.ashlar.master.state.LockReplay;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.RoutineCommands;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.archive.LogBatch;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.TreeCommand;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;

/** Decides how urgently a log entry must reach the archive, and removes its secrets. */
public final class ArchivedEntries {
  private static final byte[] TICK = RecordCodec.encodeTagged(new LogCommand.Tick());

  private static final byte[] TOKEN_KEY = tagOf(new LogCommand.AddTokenKey(0, new byte[0]));

  private ArchivedEntries() {}

  /** A command starts with its tag, which is a varint. */
  private static byte[] tagOf(Record example) {
    byte[] encoded = RecordCodec.encodeTagged(example);
    int last = 0;
    while (encoded[last] < 0) {
      last++;
    }
    return Arrays.copyOf(encoded, last + 1);
  }

  private static boolean hasTag(byte[] command, byte[] tag) {
    return command.length >= tag.length
        && Arrays.equals(command, 0, tag.length, tag, 0, tag.length);
  }

  static Entry decode(LogBatch.Item item) {
    return Entry.decode(ByteBuffer.wrap(item.payload()));
  }

  /** Whether an idle cluster would write this entry too. No disk is woken for such an entry. */
  public static boolean isRoutine(LogBatch.Item item) {
    return decode(item).commands().stream().allMatch(ArchivedEntries::isRoutine);
  }

  private static boolean isRoutine(byte[] command) {
    try {
      return RoutineCommands.isRoutine(
          RecordCodec.decodeTagged(LogCommand.class, ByteBuffer.wrap(command)));
    } catch (DecodeException e) {
      return false;
    }
  }

  /** Replaces each new token signing key by a tick, which has the same effect on other rows. */
  static LogBatch.Item withoutKeys(LogBatch.Item item) {
    Entry entry = decode(item);
    if (entry.commands().stream().noneMatch(command -> hasTag(command, TOKEN_KEY))) {
      return item;
    }
    List<byte[]> commands =
        entry.commands().stream()
            .map(command -> hasTag(command, TOKEN_KEY) ? TICK : command)
            .toList();
    return new LogBatch.Item(
        item.term(), item.index(), new Entry(entry.timeNs(), commands).encode());
  }

  /** Tells an entry from those that other histories of the cluster have at the same index. */
  static long crc(LogBatch.Item item) {
    return Integer.toUnsignedLong(Checksums.crc(ByteBuffer.wrap(withoutKeys(item).payload())));
  }

  /**
   * Whether no recovery may undo a command once it has been acknowledged. A hold for a send
   * precedes every transfer, so no second site gets a snapshot that a recovery would lose.
   */
  static boolean mustPrecedeReply(Command command) {
    return LockReplay.subject(command) != 0
        || command instanceof ObjectCommand.RemoveAccessKey
        || command instanceof TreeCommand.CreateLockedSnapshot
        || command instanceof TreeCommand.Demote
        || command instanceof TreeCommand.PutSiteJob
        || command instanceof TreeCommand.HoldSnapshotForSend;
  }
}
