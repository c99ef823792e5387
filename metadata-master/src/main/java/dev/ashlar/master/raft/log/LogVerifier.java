package dev.ashlar.master.raft.log;

import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.protocol.Checksums;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.jspecify.annotations.Nullable;

/**
 * Strictly verifies the segment files of the Ratis log. Ratis itself mistakes many kinds of damage
 * for the end of the log and silently truncates there: a length that points beyond the end of the
 * file, trailing zeros, a short closed segment, or missing last segments. Here every segment must
 * match its name and its neighbours. Only the last, open segment may end in bad bytes, and such a
 * torn tail is distinguished from a clean end.
 *
 * <p>A segment has an 8-byte header and then entries: varint length, protobuf, and a big-endian
 * CRC32C of both. An open segment may be padded with zeros. Verification changes no byte, and its
 * memory is bounded by the largest entry. Not thread-safe.
 */
public final class LogVerifier {
  private static final byte[] HEADER = "RaftLog1".getBytes(StandardCharsets.UTF_8);
  private static final Pattern CLOSED = Pattern.compile("log_(\\d+)-(\\d+)");
  private static final Pattern OPEN = Pattern.compile("log_inprogress_(\\d+)(?:\\..*)?");
  private static final int CRC_BYTES = 4;
  private static final int MAX_VARINT = 5;
  private static final int SECTOR = 512;
  private static final int BUFFER = 64 << 10;

  /**
   * The result of verifying a log.
   *
   * @param first the index of the first entry, -1 if there is none
   * @param last the index of the last valid entry, -1 if there is none
   * @param term the term of the last valid entry, 0 if there is none
   * @param lastFile the open segment, null if there is none
   * @param torn the offset of its torn tail, -1 if it ends cleanly
   * @param unwritten whether the torn entry was never completely written: the file ends within it,
   *     or one of its sectors is all zeros
   * @param confs by index, the CRC32C of each membership entry
   */
  public record Outcome(
      long first,
      long last,
      long term,
      @Nullable Path lastFile,
      long torn,
      boolean unwritten,
      Map<Long, Integer> confs) {
    public static final Outcome NOTHING = new Outcome(-1, -1, 0, null, -1, false, Map.of());
  }

  /** The log is damaged. The message describes the damage and its location. */
  public static final class Damaged extends IOException {
    private static final long serialVersionUID = 1L;

    Damaged(String message) {
      super(message);
    }
  }

  /**
   * @param to the last index, or -1 for the open segment
   */
  public record Segment(Path path, long from, long to) {
    public boolean open() {
      return to < 0;
    }
  }

  private final int maxEntry;
  private final Map<Long, Integer> confs = new HashMap<>();
  private long first = -1;
  private long next = -1;
  private long term;
  private long torn = -1;
  private boolean unwritten;

  /** Receives the verified bytes of an open segment; null when only reading. */
  private @Nullable OutputStream copy;

  private Consumer<LogEntryProto> reader = _ -> {};

  private LogVerifier(int maxEntry) {
    this.maxEntry = maxEntry;
  }

  /**
   * Verifies all segments of a log.
   *
   * @param current the Ratis log directory
   * @param maxEntry the maximum size of an entry, in bytes
   * @throws Damaged if the log has any damage other than a torn tail
   */
  public static Outcome verify(Path current, int maxEntry) throws IOException {
    LogVerifier audit = new LogVerifier(maxEntry);
    Path lastFile = null;
    for (Segment s : segments(current)) {
      if (lastFile != null) {
        throw new Damaged(lastFile + " is followed by " + s.path + ", but was never closed");
      }
      audit.read(s);
      lastFile = s.open() ? s.path : null;
    }
    return new Outcome(
        audit.first,
        audit.first < 0 ? -1 : audit.next - 1,
        audit.term,
        lastFile,
        audit.torn,
        audit.unwritten,
        Map.copyOf(audit.confs));
  }

  /**
   * Rewrites the verified open segment in place, checking each entry again, and syncs it. After a
   * failed sync, by this process or its predecessor, the page cache holds pages that read correctly
   * and are marked clean but are not on disk. No later sync would write them, and they are lost on
   * eviction.
   *
   * @param log the result of the verification; its torn tail must already be truncated
   * @throws IOException if the segment cannot be written or now reads differently
   */
  public static void rewriteOpenSegment(Outcome log, int maxEntry) throws IOException {
    Path file = log.lastFile();
    Segment s = file == null ? null : segment(file);
    if (file == null || s == null) {
      return;
    }
    LogVerifier audit = new LogVerifier(maxEntry);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      OutputStream out = new BufferedOutputStream(Channels.newOutputStream(channel), BUFFER);
      audit.copy = out;
      audit.read(s);
      out.flush();
      channel.force(true);
    }
    long last = log.last < 0 ? s.from - 1 : log.last; // it may have no entries yet
    if (audit.torn >= 0 || audit.next - 1 != last) {
      throw new IOException(
          file
              + " had entries up to "
              + log.last
              + " when it was read first, but up to "
              + (audit.next - 1)
              + " when it was read again: its disk cannot be trusted, check it");
    }
  }

  /**
   * Verifies a closed segment and passes each entry to the reader.
   *
   * @return the term of the last entry
   */
  public static long entries(Segment segment, Consumer<LogEntryProto> reader) throws IOException {
    LogVerifier audit = new LogVerifier(RaftSettings.MAX_ENTRY_BYTES);
    audit.reader = reader;
    audit.read(segment);
    return audit.term;
  }

  /** Passes each valid entry of any segment to the reader. A torn tail counts as damage. */
  public static void entriesToCleanEnd(Segment segment, Consumer<LogEntryProto> reader)
      throws IOException {
    LogVerifier audit = new LogVerifier(RaftSettings.MAX_ENTRY_BYTES);
    audit.reader = reader;
    audit.read(segment);
    if (audit.torn >= 0) {
      throw new Damaged(segment.path + " is unreadable from entry " + audit.next);
    }
  }

  /** Deletes the log, oldest segment first, so that an interruption leaves a valid log. */
  public static void delete(Path current) throws IOException {
    for (Segment s : segments(current)) {
      Files.delete(s.path);
    }
  }

  /** Lists the segments, oldest first. */
  public static List<Segment> segments(Path current) throws IOException {
    TreeMap<Long, Segment> found = new TreeMap<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(current)) {
      for (Path path : files) {
        Segment s = segment(path);
        if (s != null) {
          Segment duplicate = found.put(s.from, s);
          if (duplicate != null) {
            throw new Damaged(path + " and " + duplicate.path + " begin at the same entry");
          }
        }
      }
    }
    return new ArrayList<>(found.values());
  }

  private static @Nullable Segment segment(Path path) throws Damaged {
    String name = String.valueOf(path.getFileName());
    Matcher closed = CLOSED.matcher(name);
    Matcher open = OPEN.matcher(name);
    try {
      if (closed.matches()) {
        return new Segment(path, Long.parseLong(closed.group(1)), Long.parseLong(closed.group(2)));
      }
      return open.matches() ? new Segment(path, Long.parseLong(open.group(1)), -1) : null;
    } catch (NumberFormatException e) {
      throw new Damaged(path + " is not a valid log segment name");
    }
  }

  private void read(Segment s) throws IOException {
    if (next >= 0 && s.from != next) {
      throw new Damaged(s.path + " begins at entry " + s.from + ", but " + next + " should follow");
    }
    next = s.from;
    if (!Files.isRegularFile(s.path)) {
      throw new Damaged(s.path + " is not a regular file");
    }
    try (InputStream in = new BufferedInputStream(Files.newInputStream(s.path), BUFFER)) {
      byte[] header = in.readNBytes(HEADER.length);
      if (Arrays.equals(header, HEADER)) {
        if (copy != null) {
          copy.write(HEADER);
        }
        entries(s, in, Files.size(s.path));
      } else if (!s.open() || !unfinished(header, in)) {
        throw new Damaged("the header of " + s.path + " is damaged");
      }
    }
    if (!s.open() && next <= s.to) {
      throw new Damaged(
          s.path + " ends before entry " + next + ", but should extend to entry " + s.to);
    }
  }

  /** Whether the file's creation was interrupted: it has part of the header and then only zeros. */
  private static boolean unfinished(byte[] header, InputStream in) throws IOException {
    int same = 0;
    while (same < header.length && header[same] == HEADER[same]) {
      same++;
    }
    return zeros(header, same, header.length) && zeros(in);
  }

  private static boolean zeros(InputStream in) throws IOException {
    byte[] buffer = new byte[64 << 10];
    for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
      if (!zeros(buffer, 0, n)) {
        return false;
      }
    }
    return true;
  }

  private void entries(Segment s, InputStream in, long size) throws IOException {
    long at = HEADER.length;
    while (s.open() || next <= s.to) {
      int b = in.read();
      if (b < 0 || (b == 0 && zeros(in))) {
        return;
      }
      ByteBuffer entry = b == 0 ? null : entry(b, in, size - at);
      if (entry == null) {
        if (!s.open()) {
          throw new Damaged("entry " + next + " at " + at + " of " + s.path + " is damaged");
        }
        torn = at;
        unwritten = unwritten(s.path, at);
        return;
      }
      accept(s, at, entry);
      if (copy != null) {
        copy.write(entry.array(), entry.arrayOffset(), entry.capacity());
      }
      at += entry.capacity();
    }
  }

  /**
   * Whether the entry at this offset is incomplete in the way that a power cut causes. Sectors are
   * written atomically, and unwritten ones read as zeros or lie beyond the end of the file.
   */
  private boolean unwritten(Path path, long at) throws IOException {
    byte[] rest;
    try (InputStream in = Files.newInputStream(path)) {
      in.skipNBytes(at);
      rest = in.readNBytes(maxEntry + MAX_VARINT + CRC_BYTES);
    }
    long length = 0;
    int n = 0;
    do {
      if (n == MAX_VARINT || n == rest.length) {
        return n == rest.length;
      }
      length |= (rest[n] & 0x7FL) << 7 * n;
    } while (rest[n++] < 0);
    int firstSector = (int) (SECTOR - at % SECTOR);
    if (length == 0) {
      return zeros(rest, 0, firstSector); // any bytes after this sector belong to the same write
    }
    if (length < 1 || length > maxEntry) {
      return false;
    }
    long end = n + length + CRC_BYTES;
    if (end > rest.length) {
      return true;
    }
    for (int from = firstSector; from < end; from += SECTOR) {
      if (zeros(rest, from, from + SECTOR)) {
        return true;
      }
    }
    return false;
  }

  private static boolean zeros(byte[] bytes, int from, int to) {
    for (int i = from; i < Math.min(to, bytes.length); i++) {
      if (bytes[i] != 0) {
        return false;
      }
    }
    return true;
  }

  /**
   * Reads an entry; null if it is incomplete or damaged. The remaining bytes of the result are the
   * protobuf, and its array also has the length and the checksum.
   */
  private @Nullable ByteBuffer entry(int firstByte, InputStream in, long available)
      throws IOException {
    long length = 0;
    byte[] varint = new byte[MAX_VARINT];
    int n = 0;
    for (int b = firstByte; ; b = in.read()) {
      if (b < 0 || n == varint.length) {
        return null;
      }
      varint[n] = (byte) b;
      length |= (b & 0x7FL) << 7 * n++;
      if (b < 0x80) {
        break;
      }
    }
    if (length < 1 || length > maxEntry || n + length + CRC_BYTES > available) {
      return null;
    }
    int end = n + (int) length;
    byte[] stored = Arrays.copyOf(varint, end + CRC_BYTES);
    boolean intact =
        n + in.readNBytes(stored, n, stored.length - n) == stored.length
            && n == varintBytes((int) length)
            && ByteBuffer.wrap(stored).getInt(end) == AcknowledgementFile.crc(stored, end);
    return intact ? ByteBuffer.wrap(stored, n, (int) length) : null;
  }

  private static int varintBytes(int length) {
    return Math.max(1, (38 - Integer.numberOfLeadingZeros(length)) / 7);
  }

  private void accept(Segment s, long at, ByteBuffer bytes) throws Damaged {
    LogEntryProto entry;
    try {
      entry = LogEntryProto.parseFrom(bytes.duplicate());
    } catch (InvalidProtocolBufferException e) {
      throw new Damaged("entry " + next + " at " + at + " of " + s.path + " cannot be read");
    }
    if (entry.getIndex() != next || entry.getTerm() < term) {
      throw new Damaged(
          s.path
              + " has entry "
              + entry.getIndex()
              + " of term "
              + entry.getTerm()
              + " at "
              + at
              + ", where entry "
              + next
              + " of term "
              + term
              + " or later belongs");
    }
    if (entry.hasConfigurationEntry()) {
      confs.put(next, Checksums.crc(bytes.duplicate()));
    }
    reader.accept(entry);
    term = entry.getTerm();
    first = first < 0 ? next : first;
    next++;
  }
}
