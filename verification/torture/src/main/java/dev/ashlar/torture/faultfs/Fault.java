package dev.ashlar.torture.faultfs;

import java.time.Duration;
import java.util.Set;
import java.util.function.Predicate;

/**
 * A rule that injects a fault into file system requests.
 *
 * @param on the kinds of request that it hits
 * @param path selects files by their path relative to the root
 * @param times the number of requests that it hits before it expires
 */
public record Fault(Set<Action> on, Predicate<String> path, Effect effect, int times) {
  /** The fault lasts until {@link FaultFs#heal}. */
  public static final int UNLIMITED = Integer.MAX_VALUE;

  /** The kinds of request. */
  public enum Action {
    READ,
    WRITE,
    SYNC,
    /** Preallocates or deallocates space. */
    ALLOCATE,
    /** Creates, renames or removes a name. */
    NAME,
    /** Opens a file for writing. */
    OPEN_TO_WRITE
  }

  /** The effect on a request. */
  public enum Effect {
    /** EIO. A failed sync loses its dirty pages, and later syncs do not report that. */
    IO_ERROR,
    /** ENOSPC. */
    NO_SPACE,
    /** EROFS. */
    READ_ONLY,
    /** A read returns one flipped bit; the media are unchanged. */
    FLIP,
    /** The request takes {@link #DELAY} longer. */
    SLOW,
    /** The request takes {@link #LONG_DELAY} longer. */
    VERY_SLOW,
    /** The request blocks until {@link FaultFs#heal}, and then completes. */
    HANG
  }

  /** How much longer a slow request takes. */
  public static final Duration DELAY = Duration.ofMillis(200);

  /** A hundred times the latency of a hard disk. */
  public static final Duration LONG_DELAY = Duration.ofMillis(800);

  /** Keeps a copy of the set. */
  public Fault {
    on = Set.copyOf(on);
  }

  /** An error on every request of a kind, whatever the file, until healed. */
  public static Fault errors(Action on) {
    return new Fault(Set.of(on), _ -> true, Effect.IO_ERROR, UNLIMITED);
  }

  /** The same fault for some files only. */
  public Fault at(Predicate<String> files) {
    return new Fault(on, files, effect, times);
  }

  /** The same fault for the next requests only. */
  public Fault times(int count) {
    return new Fault(on, path, effect, count);
  }
}
