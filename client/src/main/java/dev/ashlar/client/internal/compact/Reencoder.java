package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.FileType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Changes the policy of files and relocates their data to it. The masters know how many bytes still
 * have another policy, so an interrupted run needs no state of its own to resume.
 */
public final class Reencoder {
  /**
   * In a secure cluster, only the leader's compactor moves data that snapshots or clones share. A
   * copy that moves nothing wakes it, and the run waits for as long as it makes progress.
   */
  private static final Duration MAX_IDLE = Duration.ofMinutes(5);

  private static final long POLL_MS = 1_000;

  /** After a copy that moved nothing, the run only polls the progress for this long. */
  private static final Duration STALL_PAUSE = Duration.ofSeconds(15);

  /** Receives the progress of a run. */
  @FunctionalInterface
  public interface Progress {
    void update(long doneBytes, long totalBytes);
  }

  private final ClientServices services;
  private final Progress progress;
  private long totalBytes;
  private long doneBytes;
  private long leftBytes = Long.MAX_VALUE;
  private long lastProgressNs;

  private Reencoder(ClientServices services, Progress progress) {
    this.services = services;
    this.progress = progress;
  }

  /** Sets the policy for new data, and leaves the existing data to the compactor. */
  public static Attr setPolicy(ClientServices services, long inode, String policy)
      throws AshlarException {
    return services.masters().change(new ExtentCommand.SetFilePolicy(inode, policy));
  }

  /** Returns once no file has data under another policy. Skips files that are deleted meanwhile. */
  public static void run(
      ClientServices services, List<Long> inodes, String policy, Progress progress)
      throws AshlarException {
    // All policies first: shared data then moves once and stays shared.
    List<Attr> files = new ArrayList<>();
    for (long inode : inodes) {
      Calls.unlessMissing(
          inode,
          () -> {
            Attr file = services.masters().getattr(inode);
            boolean alreadySet = file.type() == FileType.FILE && file.policy().equals(policy);
            files.add(alreadySet ? file : setPolicy(services, inode, policy));
          });
    }
    if (!files.isEmpty()) {
      new Reencoder(services, progress)
          .convert(
              files.stream().map(Attr::inode).toList(),
              CodeCache.policy(files.getFirst().policy()));
    }
  }

  /** Like {@link #run} for files that have the policy. Fails if one has got another meanwhile. */
  public static void finish(ClientServices services, List<Long> inodes, String policy)
      throws AshlarException {
    new Reencoder(services, (_, _) -> {}).convert(inodes, CodeCache.policy(policy));
  }

  private void convert(List<Long> inodes, Policy policy) throws AshlarException {
    long nextPassNs = services.world().nanoTime();
    for (List<Long> left = unfinished(inodes, policy);
        !left.isEmpty();
        left = unfinished(left, policy)) {
      if (services.world().nanoTime() - lastProgressNs > MAX_IDLE.toNanos()) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "Re-encoding file "
                + left.getFirst()
                + " makes no progress: its data keeps moving, or waits for the leading master because a snapshot or a clone shares it. That work continues in the background; see 'ashlar health'");
      }
      if (services.world().nanoTime() - nextPassNs < 0) {
        Waits.sleep(services.world(), POLL_MS);
      } else if (!pass(left, policy)) {
        nextPassNs = services.world().nanoTime() + STALL_PAUSE.toNanos();
      }
    }
  }

  /**
   * Copies the files' data, skipping a file once a copy moves nothing. Returns whether any moved.
   */
  private boolean pass(List<Long> inodes, Policy policy) throws AshlarException {
    Relocator relocator = new Relocator(services, policy, false, this::copied);
    for (long inode : inodes) {
      Calls.unlessMissing(inode, () -> queue(inode, relocator));
    }
    relocator.finish();
    if (relocator.movedBytes() > 0) {
      lastProgressNs = services.world().nanoTime();
    }
    return relocator.movedBytes() > 0;
  }

  private void queue(long inode, Relocator relocator) throws AshlarException {
    Policy policy = relocator.policy();
    RunScanner scanner =
        new RunScanner(
            services.masters(),
            inode,
            policy,
            0,
            extent -> !extent.chunk().policy().equals(policy));
    int stalls = relocator.stalls();
    for (List<Extent> run = scanner.next();
        !run.isEmpty() && relocator.stalls() == stalls;
        run = scanner.next()) {
      relocator.add(run);
    }
  }

  /** The files that still have data to move. Reports the progress. */
  private List<Long> unfinished(List<Long> inodes, Policy policy) throws AshlarException {
    List<Long> left = new ArrayList<>();
    long bytes = 0;
    for (long inode : inodes) {
      try {
        ExtentReply.FileUsage file = services.masters().usage(inode);
        if (!CodeCache.policy(file.attr().policy()).equals(policy)) {
          throw new AshlarException(
              ErrorCode.CONFLICT,
              "Another client set the policy of file "
                  + inode
                  + " to "
                  + file.attr().policy()
                  + " while it was being re-encoded to "
                  + policy);
        }
        if (file.usage().foreignBytes() > 0) {
          left.add(inode);
          bytes += file.usage().foreignBytes();
        }
      } catch (AshlarException e) {
        if (!e.isMissing(inode)) {
          throw e;
        }
      }
    }
    if (bytes < leftBytes) {
      lastProgressNs = services.world().nanoTime();
    }
    leftBytes = bytes;
    totalBytes = Math.max(totalBytes, doneBytes + bytes);
    doneBytes = totalBytes - bytes;
    progress.update(doneBytes, totalBytes);
    return left;
  }

  private void copied(long bytes) {
    doneBytes = Math.min(totalBytes, doneBytes + bytes);
    progress.update(doneBytes, totalBytes);
  }
}
