package dev.ashlar.chunkserver.access;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.SecurityReply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoredRevocationsTest {
  @Test
  void fileOf060IsRead(@TempDir Path dir) throws IOException {
    Path file =
        Files.write(
            dir.resolve("revocations"),
            HexFormat.of().parseHex("15fbcdec1105434e3d63610109066c6170746f70d00f"));
    assertEquals(
        new StoredRevocations.Stored(
            "CN=ca", List.of(new SecurityReply.Revocation("laptop", 1_000))),
        new ChecksummedFile<>(file, StoredRevocations.Stored.class).read());
  }
}
