package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;

/**
 * The base and the length of a volume's log, read from the log's last footer without opening the
 * volume.
 *
 * @param bytes the length of the log
 */
public record LogHead(LogBase base, long bytes) {
  /** A log without changes has a map page, a manifest and a footer. */
  static final long STUB_BYTES = 3L * BLOCK_BYTES;

  public static LogHead read(StoreAccess access) throws AshlarException {
    try (PinnedLog log = Bases.pinLog(access)) {
      return read(log);
    }
  }

  public static LogHead read(PinnedLog log) throws AshlarException {
    if (log.size() == 0 || log.size() % BLOCK_BYTES != 0) {
      throw Blocks.corrupt("footer", log.size() / BLOCK_BYTES);
    }
    return new LogHead(Footer.readBase(log, log.size() / BLOCK_BYTES - 1), log.size());
  }

  /** Whether the last footer of a log is lost. */
  public static boolean isDamaged(StoreAccess access) throws AshlarException {
    return !Calls.attempt(
        () -> {
          var _ = read(access);
        },
        ErrorCode.DATA_LOST,
        ErrorCode.CORRUPT);
  }

  /** Whether a file of this length adds nothing to its base, as an absorbed snapshot does. */
  public static boolean isStub(long bytes) {
    return bytes == 0 || bytes == STUB_BYTES;
  }
}
