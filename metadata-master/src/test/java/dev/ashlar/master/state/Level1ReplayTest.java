package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.extent.Migration;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.RecordCodec;
import java.io.DataInputStream;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;

/**
 * Replays a {@link RandomHistory} (seed 1) that was recorded with release 0.1.0. Each entry is the
 * command's length, the command, its time, and the {@link #checksum} after it; length 0 ends it.
 */
final class Level1ReplayTest {
  @Test
  void oldEntriesGiveTheirOldResultsAndThenMigrate() throws Exception {
    MetadataState state = new MetadataState();
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write();
        DataInputStream log =
            new DataInputStream(
                new GZIPInputStream(getClass().getResourceAsStream("/level-1-log.bin.gz")))) {
      for (int length = log.readInt(); length > 0; length = log.readInt()) {
        LogCommand command = RecordCodec.decodeTagged(LogCommand.class, log.readNBytes(length));
        Message reply = state.apply(txn, command, log.readLong());
        assertEquals(log.readInt(), checksum(reply, txn), () -> command + " gave " + reply);
      }
      Map<Long, List<ExtentRow>> before = extents(txn);
      assertTrue(Migration.remaining(new Tables(txn), 10) > 5);
      state.apply(txn, new ContentLogCommand.RaiseLevel(FeatureLevel.EXTENTS), 0);
      while (Migration.remaining(new Tables(txn), 1) > 0) {
        state.apply(txn, new ContentLogCommand.Migrate(2), 0);
        Invariants.check(txn);
        assertEquals(before, extents(txn));
      }
    }
  }

  /** Covers the reply and the store, except error texts and the descriptions of hardware. */
  private static int checksum(Message reply, ReadTxn txn) {
    CRC32C crc = new CRC32C();
    crc.update(RecordCodec.encodeMessage(withoutText(reply)));
    List<Byte> skipped =
        Stream.of(Table.REPLIES, Table.DISKS, Table.SERVERS).map(t -> t.key()[2]).toList();
    txn.scan(
        new byte[] {0},
        null,
        (key, value) -> {
          if (!skipped.contains(key[2])) {
            crc.update(key);
            crc.update(value);
          }
          return true;
        });
    return (int) crc.getValue();
  }

  private static Map<Long, List<ExtentRow>> extents(ReadTxn txn) {
    Tables t = new Tables(txn);
    return t.all(InodeRow.class, Table.INODES.key()).stream()
        .map(f -> f.row().attr())
        .filter(a -> a.type() == FileType.FILE)
        .collect(
            Collectors.toMap(
                Attr::inode,
                a -> new ExtentView(t).page(a.inode(), a.version(), 0, a.size(), 1_000).extents()));
  }

  private static Message withoutText(Message reply) {
    return switch (reply) {
      case ErrorReply e -> new ErrorReply(e.code(), "");
      case MasterReply.Packed p ->
          new MasterReply.Packed(
              p.outcomes().stream()
                  .map(one ->
                      one.refusal() == null
                          ? one
                          : new MasterReply.PackedOutcome(
                              null, new ErrorReply(one.refusal().code(), "")))
                  .toList(),
              p.next());
      default -> reply;
    };
  }
}
