package dev.ashlar.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.Paths;
import dev.ashlar.client.policy.DefaultPolicyChanges;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.maintenance.previous.PreviousRelease;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Re-encodes the files that only had an {@linkplain OutgrownPolicies outgrown} default policy. It
 * leaves alone the files whose policy, or whose directory's policy, someone has chosen.
 *
 * <p>A walk misses the files that are moved or still being uploaded. So it is repeated until one
 * finds nothing, at least an hour after the change.
 */
final class DefaultPolicyFollower implements Job {
  private static final Duration SETTLED = Duration.ofHours(1);
  private static final Duration BETWEEN_WALKS = Duration.ofMinutes(10);
  private static final int BATCH_FILES = 1_000;
  private static final int MAX_FAILURES = 100;

  /** The job leaves this part of the usable space to the clients. */
  private static final int FREE_ONE_IN = 10;

  private final AshlarFileSystem fs;
  private final BooleanSupplier proceed;
  private final LongSupplier nanoTime;
  private final AtomicLong filesDone = new AtomicLong();
  private volatile Map<String, Exception> failures = Map.of();
  private @Nullable OutgrownPolicies seen;
  private long seenNs;
  private long nextWalkNs;

  DefaultPolicyFollower(AshlarFileSystem fs, BooleanSupplier proceed, LongSupplier nanoTime) {
    this.fs = fs;
    this.proceed = proceed;
    this.nanoTime = nanoTime;
  }

  @Override
  public Duration pause() {
    return Duration.ofSeconds(10);
  }

  @Override
  public Map<String, Exception> failures() {
    return failures;
  }

  @Override
  public List<JobStatus.Count> progress() {
    return List.of(new JobStatus.Count("items_done", filesDone.get()));
  }

  @Override
  public void run() throws IOException {
    OutgrownPolicies outgrown = pending();
    long nowNs = nanoTime.getAsLong();
    if (outgrown == null) {
      failures = Map.of();
      return;
    }
    if (!outgrown.equals(seen)) {
      seen = outgrown;
      seenNs = nowNs;
    } else if (nowNs - nextWalkNs < 0) {
      return;
    }
    nextWalkNs = nowNs;
    long doneBefore = filesDone.get();
    Walk walk = new Walk(outgrown);
    Subtrees.walk(this::list, 0, "/", new MasterReply.Entry("", fs.getattr(Attr.ROOT)), walk);
    walk.reencode();
    failures = walk.failed;
    nextWalkNs = nanoTime.getAsLong() + BETWEEN_WALKS.toNanos();
    if (filesDone.get() == doneBefore
        && failures.isEmpty()
        && nowNs - seenNs >= SETTLED.toNanos()
        && proceed.getAsBoolean()) {
      new DefaultPolicyChanges(fs).finish(outgrown);
    }
  }

  /** A directory that is removed meanwhile counts as empty. */
  private Subtrees.Cursor list(String path, MasterReply.Entry directory) {
    Subtrees.Cursor entries = Subtrees.committed(fs).open(path, directory);
    return current -> Calls.orNull(() -> entries.next(current), ErrorCode.NOT_FOUND);
  }

  private @Nullable OutgrownPolicies pending() throws AshlarException {
    OutgrownPolicies outgrown = new DefaultPolicyChanges(fs).unfinished();
    return outgrown != null
            && !PreviousRelease.ignoresChosenPolicies(fs)
            && outgrown.target().equals(fs.statfs().policy())
        ? outgrown
        : null;
  }

  /** One pass through the tree. */
  private final class Walk implements Subtrees.Visitor {
    private final OutgrownPolicies outgrown;
    private final boolean rootHasPolicy;
    private final List<Long> batch = new ArrayList<>();
    private final Map<String, Exception> failed = new ConcurrentHashMap<>();

    /** The volumes that have the default policy. A volume is listed before its other files. */
    private final Set<String> followingVolumes = new HashSet<>();

    /** The bytes that the batch may still add. */
    private long room;

    Walk(OutgrownPolicies outgrown) throws AshlarException {
      this.outgrown = outgrown;
      rootHasPolicy = !fs.getattr(Attr.ROOT).policy().isEmpty();
    }

    @Override
    public boolean visit(long parent, String path, MasterReply.Entry entry) throws IOException {
      Attr attr = entry.attr();
      if (rootHasPolicy || !proceed.getAsBoolean() || attr.isDirectory()) {
        return !rootHasPolicy && proceed.getAsBoolean() && attr.policy().isEmpty();
      }
      boolean ofVolume = Paths.parent(path).equals(VolumeFiles.DIRECTORY);
      int at = ofVolume ? entry.name().indexOf('@') : -1;
      if ((ofVolume && VolumeFiles.storeOf(entry.name()).isPresent()) // it follows its volumes
          || (at >= 0 && !followingVolumes.contains(entry.name().substring(0, at)))) {
        return false;
      }
      String policy =
          attr.nodeType() == NodeType.FILE && outgrown.earlier().contains(attr.policy())
              ? follow(path, attr)
              : attr.policy();
      if (ofVolume && policy.equals(outgrown.target())) {
        followingVolumes.add(entry.name());
      }
      return false;
    }

    /** Returns the policy that the file has afterwards. */
    private String follow(String path, Attr file) throws AshlarException {
      try {
        if (Calls.attempt(
            () -> fs.getxattr(file.inode(), OutgrownPolicies.CHOSEN_XATTR),
            ErrorCode.NO_ATTRIBUTE)) {
          return file.policy();
        }
        reserve(fs.allocatedBytes(file.inode()));
        var change =
            new ExtentCommand.SetFilePolicy(file.inode(), outgrown.target(), file.policy());
        String policy =
            fs.internal()
                .commandChannel()
                .submit(change, MasterReply.AttrReply.class)
                .attr()
                .policy();
        if (policy.equals(outgrown.target())) {
          filesDone.incrementAndGet();
          batch.add(file.inode());
        }
        if (batch.size() == BATCH_FILES) {
          reencode();
        }
        return policy;
      } catch (AshlarException e) {
        if (Retry.isOutage(e)) {
          throw e;
        }
        // A lock keeps a file as it is.
        if (!e.isMissing(file.inode())
            && e.code() != ErrorCode.PERMISSION
            && failed.size() < MAX_FAILURES) {
          failed.put(path, e);
        }
        return file.policy();
      }
    }

    /** The old chunks are freed only after the copy, and not at all while a snapshot has them. */
    private void reserve(long bytes) throws AshlarException {
      if (bytes > room) {
        reencode();
        MasterReply.Space space = fs.admin().space(outgrown.target());
        room = space.usableFreeBytes() - space.usableBytes() / FREE_ONE_IN;
      }
      if (bytes > Math.max(0, room)) {
        throw new AshlarException(
            ErrorCode.NO_SPACE,
            "Too little space is free to re-encode it to "
                + outgrown.target()
                + ": add disks or delete data");
      }
      room -= bytes;
    }

    /** The compactor finishes the files of a batch that fails. */
    void reencode() throws AshlarException {
      List<Long> files = List.copyOf(batch);
      batch.clear();
      room = 0;
      Compactor.finishReencoding(fs, files, outgrown.target());
    }
  }
}
