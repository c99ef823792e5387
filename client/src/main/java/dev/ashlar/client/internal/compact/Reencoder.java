package dev.ashlar.client.internal.compact;

import dev.ashlar.client.internal.read.Extent;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.CodeCache;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.util.ArrayList;
import java.util.List;

/**
 * Changes the policy of files and relocates their data to it. The masters know how many bytes still
 * have another policy, so an interrupted run needs no state of its own to resume.
 */
public final class Reencoder {
  /**
   * A concurrent compactor can take the bytes of a pass away; after this many, something is wrong.
   */
  private static final int MAX_IDLE_PASSES = 5;

  /** Receives the progress of a run. */
  @FunctionalInterface
  public interface Progress {
    void update(long doneBytes, long totalBytes);
  }

  private final ClientServices services;
  private final Progress progress;
  private long totalBytes;
  private long doneBytes;

  private Reencoder(ClientServices services, Progress progress) {
    this.services = services;
    this.progress = progress;
  }

  /** Sets the policy for new data, and leaves the existing data to the compactor. */
  public static Attr setPolicy(ClientServices services, long inode, String policy)
      throws AshlarException {
    services.level().requireExtents("Changing the policy of a file");
    return services
        .masters()
        .submit(new ExtentCommand.SetFilePolicy(inode, policy), MasterReply.AttrReply.class)
        .attr();
  }

  /** Returns once no file has data under another policy. Skips files that are deleted meanwhile. */
  public static void run(
      ClientServices services, List<Long> inodes, String policy, Progress progress)
      throws AshlarException {
    services.level().requireExtents("Changing the policy of a file");
    // All policies first: shared data then moves once and stays shared.
    List<Attr> files = new ArrayList<>();
    for (long inode : inodes) {
      try {
        Attr file =
            services
                .masters()
                .query(new MasterRequest.GetAttr(inode), MasterReply.AttrReply.class)
                .attr();
        boolean alreadySet = file.type() == FileType.FILE && file.policy().equals(policy);
        files.add(alreadySet ? file : setPolicy(services, inode, policy));
      } catch (AshlarException e) {
        if (!e.isMissing(inode)) {
          throw e;
        }
      }
    }
    if (!files.isEmpty()) {
      new Reencoder(services, progress)
          .convert(
              files.stream().map(Attr::inode).toList(),
              CodeCache.policy(files.getFirst().policy()));
    }
  }

  private void convert(List<Long> inodes, Policy policy) throws AshlarException {
    int idlePasses = 0;
    for (List<Long> left = unfinished(inodes, policy);
        !left.isEmpty();
        left = unfinished(left, policy)) {
      if (idlePasses == MAX_IDLE_PASSES) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "Re-encoding file "
                + left.getFirst()
                + " makes no progress because its data keeps moving: try again");
      }
      Relocator relocator = new Relocator(services, policy, false, this::copied);
      for (long inode : left) {
        queue(inode, relocator);
      }
      relocator.finish();
      idlePasses = relocator.movedBytes() == 0 ? idlePasses + 1 : 0;
    }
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
    try {
      for (List<Extent> run = scanner.next(); !run.isEmpty(); run = scanner.next()) {
        relocator.add(run);
      }
    } catch (AshlarException e) {
      ignoreIfDeleted(e);
    }
  }

  /** The files that still have data to move. Reports the progress. */
  private List<Long> unfinished(List<Long> inodes, Policy policy) throws AshlarException {
    List<Long> left = new ArrayList<>();
    long bytes = 0;
    for (long inode : inodes) {
      try {
        ExtentReply.FileUsage file =
            services
                .masters()
                .query(new ExtentRequest.GetUsage(inode), ExtentReply.FileUsage.class);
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
        ignoreIfDeleted(e);
      }
    }
    totalBytes = Math.max(totalBytes, doneBytes + bytes);
    doneBytes = totalBytes - bytes;
    progress.update(doneBytes, totalBytes);
    return left;
  }

  private void copied(long bytes) {
    doneBytes = Math.min(totalBytes, doneBytes + bytes);
    progress.update(doneBytes, totalBytes);
  }

  static void ignoreIfDeleted(AshlarException e) throws AshlarException {
    if (e.code() != ErrorCode.NOT_FOUND) {
      throw e;
    }
  }
}
