package dev.ashlar.volume.previous;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The right of a movable mapping to write a volume. Mappings get rising numbers, and the first
 * write publishes the number as the name of an extended attribute. The highest one counts, so a
 * mapping that was paused for any time cannot take the volume back.
 */
public record Claim(AshlarFileSystem fs, long inode, long number) {
  private static final String LAST_ISSUED = "system.volume.last-claim";
  private static final String PREFIX = "system.volume.claim.";

  /** Steps are random, so that concurrent mappings get different numbers. */
  private static final long MAX_STEP = 1 << 24;

  /** Returns a claim that supersedes the earlier ones once it is published. */
  public static Claim issue(AshlarFileSystem fs, long inode, RandomGenerator random)
      throws AshlarException {
    long number = new Claim(fs, inode, 0).highestIssued() + random.nextLong(1, MAX_STEP);
    fs.setxattr(inode, LAST_ISSUED, Long.toString(number).getBytes(UTF_8), false, false);
    return new Claim(fs, inode, number);
  }

  /** Whether no later mapping has been made. */
  public boolean isLast() throws AshlarException {
    return highestIssued() <= number;
  }

  /** Whether a later mapping has written. */
  public boolean isSuperseded() throws AshlarException {
    return published().stream().anyMatch(other -> other > number);
  }

  public void publish() throws AshlarException {
    fs.setxattr(inode, PREFIX + number, new byte[0], false, false);
    for (long other : published()) {
      if (other < number) {
        Calls.attempt(() -> fs.removexattr(inode, PREFIX + other), ErrorCode.NO_ATTRIBUTE);
      }
    }
  }

  private long highestIssued() throws AshlarException {
    byte[] last = Calls.orNull(() -> fs.getxattr(inode, LAST_ISSUED), ErrorCode.NO_ATTRIBUTE);
    return published().stream()
        .reduce(last == null ? 0 : Long.parseLong(new String(last, UTF_8)), Math::max);
  }

  private List<Long> published() throws AshlarException {
    return fs.listxattrs(inode).stream()
        .filter(name -> name.startsWith(PREFIX))
        .map(name -> Long.valueOf(name.substring(PREFIX.length())))
        .toList();
  }
}
