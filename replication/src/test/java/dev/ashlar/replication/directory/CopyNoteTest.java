package dev.ashlar.replication.directory;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.replication.job.JobNote;
import java.time.Duration;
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

  @Test
  void holdOfAJobKeepsItsIntervalAndOneOfAnOlderReleaseHasNone() {
    for (String interval : List.of("", "/300")) {
      String text = "0a1b2c3d/2/24h,8d/0/false" + interval + " - 1700000000000 /p at site:7420";
      JobNote note = JobNote.parse(text).orElseThrow();
      assertEquals(Duration.ofSeconds(interval.isEmpty() ? 0 : 300), note.job().every());
      assertEquals(text, note.text());
    }
  }
}
