package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A log among the test resources. Each entry is the command's length, the command, its time, and
 * the {@link #checksum} after it; length 0 ends it.
 */
public final class RecordedLog {
  private RecordedLog() {}

  public static void replay(String level, MetadataState state, WriteTxn txn) throws Exception {
    try (DataInputStream log =
        new DataInputStream(
            new GZIPInputStream(
                RecordedLog.class.getResourceAsStream("/level-" + level + "-log.bin.gz")))) {
      for (int length = log.readInt(); length > 0; length = log.readInt()) {
        LogCommand command = RecordCodec.decodeTagged(LogCommand.class, log.readNBytes(length));
        Message reply = state.apply(txn, command, log.readLong());
        assertEquals(log.readInt(), checksum(reply, txn), () -> command + " gave " + reply);
      }
    }
  }

  static void write(Path file, MetadataState state, List<StateFixture.Entry> entries)
      throws IOException {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write();
        DataOutputStream log =
            new DataOutputStream(new GZIPOutputStream(Files.newOutputStream(file)))) {
      for (StateFixture.Entry entry : entries) {
        byte[] command = RecordCodec.encodeTagged((Record) entry.command());
        log.writeInt(command.length);
        log.write(command);
        log.writeLong(entry.timeNs());
        log.writeInt(checksum(state.apply(txn, entry.command(), entry.timeNs()), txn));
      }
      log.writeInt(0);
    }
  }

  /**
   * Covers the reply and the store, except error texts, the descriptions of hardware, and a table
   * that is newer than the logs.
   */
  private static int checksum(Message reply, ReadTxn txn) {
    CRC32C crc = new CRC32C();
    crc.update(RecordCodec.encodeTagged(withoutText(reply)));
    List<Byte> skipped =
        Stream.of(Table.REPLIES, Table.DISKS, Table.SERVERS, Table.DELETED_ATTRS)
            .map(t -> t.key()[2])
            .toList();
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

  /** This reply as of level 4, without later components. */
  @Tag(3011)
  record FilesCommitted(
      List<MasterReply.PackedOutcome> outcomes,
      ExtentReply.@Nullable Usage usage,
      List<ChunkPlace> next) {}

  private static Record withoutText(Message reply) {
    return switch (reply) {
      case ExtentReply.FilesCommitted files ->
          new FilesCommitted(files.outcomes(), files.usage(), files.next());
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
      default -> (Record) reply;
    };
  }
}
