package dev.ashlar.master.raft.log;

import dev.ashlar.protocol.Checksums;
import java.io.IOException;
import java.io.StringReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A master's vote, parsed from the Ratis file {@code raft-meta}, which is text without a checksum.
 *
 * @param given whether the master voted in that term
 * @param crc the checksum of the term and the candidate
 */
public record Vote(long term, boolean given, int crc) {
  public static final String FILE = "raft-meta";
  private static final int MAX_BYTES = 64 << 10;

  /** Returns null if the file is missing or malformed. */
  public static @Nullable Vote read(Path file) throws IOException {
    if (!Files.isRegularFile(file) || Files.size(file) > MAX_BYTES) {
      return null;
    }
    return parse(Files.readAllBytes(file));
  }

  /** Returns null unless the bytes have the format that Ratis writes. */
  public static @Nullable Vote parse(byte[] bytes) {
    Properties p = new Properties();
    try {
      p.load(new StringReader(new String(bytes, StandardCharsets.UTF_8)));
    } catch (IOException | IllegalArgumentException e) {
      return null;
    }
    String term = p.getProperty("term", "");
    String candidate = p.getProperty("votedFor", "");
    if (!p.stringPropertyNames().equals(Set.of("term", "votedFor"))
        || !term.matches("[0-9]{1,18}")) {
      return null;
    }
    byte[] canonical = (term + " " + candidate).getBytes(StandardCharsets.UTF_8);
    return new Vote(
        Long.parseLong(term), !candidate.isEmpty(), Checksums.crc(ByteBuffer.wrap(canonical)));
  }

  /** Whether this vote is a legal successor of the given one. */
  public boolean canFollow(Vote before) {
    return equals(before) || term > before.term || term == before.term && given && !before.given;
  }
}
