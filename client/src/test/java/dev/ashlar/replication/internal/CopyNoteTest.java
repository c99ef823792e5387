package dev.ashlar.replication.internal;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.DecodeException;
import dev.ashlar.protocol.message.RecordCodec;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class CopyNoteTest {
  @Test
  void storedNoteOfLevel6IsRead() throws DecodeException {
    CopyNote note =
        new CopyNote(
            7, List.of(new CopyNote.Quota("/a", 1024, 3)), List.of("rules /a"), List.of("x"));
    assertEquals(
        note,
        RecordCodec.decode(
            CopyNote.class,
            HexFormat.of().parseHex("160e0106022f61801006010872756c6573202f61010178")));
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
