package dev.ashlar.replication.directory;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CopyNoteTest {
  @Test
  void storedNoteOfLevel6IsRead() throws DecodeException {
    CopyNote note =
        new CopyNote(
            7, List.of(new CopyNote.Quota("/a", 1024, 3)), List.of("rules /a"), List.of("x"), true);
    assertEquals(
        note,
        RecordCodec.decode(
            CopyNote.class,
            HexFormat.of().parseHex("170e0106022f61801006010872756c6573202f6101017801")));
  }

  @Test
  void noteThatIsTooLargeLosesEntriesAndSaysSo() throws DecodeException {
    List<String> paths = IntStream.range(0, 100).mapToObj(i -> i + "x".repeat(4_000)).toList();
    byte[] bytes = new CopyNote(7, List.of(), paths, paths, false).encode();
    assertTrue(bytes.length <= 64 << 10);
    CopyNote stored = RecordCodec.decode(CopyNote.class, bytes);
    assertEquals(7, stored.lockedUpTo());
    assertTrue(stored.lacks().contains(CopyNote.TOO_LARGE));
  }
}
