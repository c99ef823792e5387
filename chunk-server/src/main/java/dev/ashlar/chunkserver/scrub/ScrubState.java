package dev.ashlar.chunkserver.scrub;

import dev.ashlar.chunkserver.migration.OldScrubState;
import dev.ashlar.chunkserver.scrub.ScrubPace.Reason;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The progress of one disk's checksum scrub. It is saved in the file {@value #FILE} in the disk's
 * directory, so that a restart resumes the pass and keeps its deadline. Times are in ms since 1970.
 *
 * @param pass the current or latest pass
 * @param completedMs when the last complete pass ended, 0 if none has
 * @param request the number of the last operator request that was handled
 * @param earlyMs when damage last started a pass, 0 if it never has
 * @param damaged the blocks that are known to be damaged
 */
record ScrubState(Pass pass, long completedMs, long request, long earlyMs, List<BlockKey> damaged) {
  static final String FILE = "scrub.properties";

  /**
   * @param after the last block checked, null before the first
   */
  record Pass(
      Reason reason, long startMs, @Nullable BlockKey after, long doneBytes, boolean ended) {}

  static ScrubState fresh(long nowMs) {
    return new ScrubState(new Pass(Reason.PERIOD, nowMs, null, 0, false), 0, 0, 0, List.of());
  }

  ScrubState started(Reason reason, long number, long nowMs) {
    return new ScrubState(
        new Pass(reason, nowMs, null, 0, false),
        completedMs,
        number,
        reason == Reason.DAMAGE ? nowMs : earlyMs,
        damaged);
  }

  ScrubState checked(BlockKey block, long bytes) {
    Pass next = new Pass(pass.reason, pass.startMs, block, pass.doneBytes + bytes, false);
    return new ScrubState(next, completedMs, request, earlyMs, damaged);
  }

  ScrubState ended(long nowMs) {
    Pass over = new Pass(Reason.PERIOD, pass.startMs, null, pass.doneBytes, true);
    return new ScrubState(over, nowMs, request, earlyMs, damaged);
  }

  ScrubState withDamaged(List<BlockKey> blocks) {
    return new ScrubState(pass, completedMs, request, earlyMs, blocks);
  }

  /** Reads the file; a missing or unreadable one means that a new pass starts now. */
  static ScrubState load(Path directory, long nowMs) {
    Properties p = new Properties();
    try (Reader r = Files.newBufferedReader(directory.resolve(FILE))) {
      p.load(r);
      OldScrubState.convert(p);
      return new ScrubState(
          pass(p, nowMs),
          number(p, "last"),
          Long.parseLong(p.getProperty("request", "0")),
          Math.min(Long.parseLong(p.getProperty("early", "0")), nowMs),
          blocks(p.getProperty("damaged", "")));
    } catch (IOException | IllegalArgumentException e) {
      return fresh(nowMs);
    }
  }

  private static Pass pass(Properties p, long nowMs) {
    long chunk = number(p, "chunk");
    return new Pass(
        Reason.valueOf(p.getProperty("reason", Reason.PERIOD.name())),
        Math.min(number(p, "start"), nowMs), // the clock may have been set back
        chunk == 0 ? null : new BlockKey(chunk, number(p, "version"), (int) number(p, "index")),
        number(p, "done"),
        Boolean.parseBoolean(p.getProperty("waiting")));
  }

  private static List<BlockKey> blocks(String text) {
    List<BlockKey> blocks = new ArrayList<>();
    String[] numbers = text.split("[ /]", -1);
    for (int i = 0; i + 2 < numbers.length; i += 3) {
      blocks.add(
          new BlockKey(
              Long.parseLong(numbers[i]),
              Long.parseLong(numbers[i + 1]),
              Integer.parseInt(numbers[i + 2])));
    }
    return blocks;
  }

  private static long number(Properties p, String key) {
    return Long.parseLong(p.getProperty(key, ""));
  }

  /** Replaces the file atomically and durably. */
  void save(Path directory) throws IOException {
    Properties p = new Properties();
    BlockKey after = pass.after;
    p.setProperty("reason", pass.reason.name());
    p.setProperty("start", Long.toString(pass.startMs));
    p.setProperty("chunk", after == null ? "0" : Long.toString(after.chunk()));
    p.setProperty("version", after == null ? "0" : Long.toString(after.version()));
    p.setProperty("index", after == null ? "0" : Integer.toString(after.index()));
    p.setProperty("done", Long.toString(pass.doneBytes));
    p.setProperty("waiting", Boolean.toString(pass.ended));
    p.setProperty("last", Long.toString(completedMs));
    p.setProperty("request", Long.toString(request));
    p.setProperty("early", Long.toString(earlyMs));
    p.setProperty(
        "damaged",
        damaged.stream()
            .map(block -> block.chunk() + "/" + block.version() + "/" + block.index())
            .collect(Collectors.joining(" ")));
    StringWriter text = new StringWriter();
    p.store(text, null);
    AtomicFile.replace(directory.resolve(FILE), text.toString().getBytes(StandardCharsets.UTF_8));
  }
}
