package dev.ashlar.cli.fill;

import dev.ashlar.cli.status.SpaceOutlook;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.capacity.Absorption;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RiskPage;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Checks that a failure does not take the clients' space. In a cluster that is up to 80 % full,
 * clients can go on overwriting after any single failure, and can add a third of the space that was
 * free. Create the check on a healthy, idle cluster, and call its methods in their order. A broken
 * promise is an {@link AssertionError}. Not thread-safe.
 */
public final class SpacePromise {
  /** The promise holds up to this level of fill. */
  public static final int MAX_PERCENT = 80;

  /** The free space that {@code df} announces may be wrong by this part of itself. */
  private static final int DF_ERROR_PERCENT = 25;

  /** A further allowance, for the files that are being written when the first one is refused. */
  private static final int DF_ERROR_FILES = 4;

  /** Background work has ended when the disks' usage stays the same for this long. */
  private static final Duration QUIET = Duration.ofSeconds(12);

  /** The space of a replaced file returns within this time. */
  private static final Duration RECLAIM = Duration.ofSeconds(60);

  private static final String ADDED = "added";
  private static final Set<String> UNFINISHED =
      Set.of("DATA_DEGRADED", "DATA_NARROW", "WRITES_NARROW", "REBUILD_STALLED", "CLUSTER_FULL");

  private final UsedData data;
  private final SeededFiles files;
  private final AshlarFileSystem fs;
  private final ClusterWaits waits;
  private final MasterReply.Space before;
  private boolean absorbs;
  private boolean keepsHostTolerance;

  /** Brings the cluster to the limit of the promise, and notes its free space. */
  public SpacePromise(UsedData data) throws AshlarException {
    this.data = data;
    files = data.files();
    fs = files.fs();
    waits = new ClusterWaits(fs, files.world());
    awaitQuiet();
    if (UsedData.percentFull(fs.statfs()) >= MAX_PERCENT) {
      data.shrinkTo(UsedData.PERCENT);
      awaitQuiet();
    }
    before = data.fillTo(MAX_PERCENT - 1);
    require(UsedData.percentFull(before) <= MAX_PERCENT, "The cluster is too full for the check");
  }

  /** Notes health's forecast for the loss of these disks. Call it just before they fail. */
  public void expectLoss(long... disks) throws AshlarException {
    Absorption forecast = SpaceOutlook.absorptions(fs.admin(), disks).getFirst();
    absorbs = forecast.outcome() == Absorption.Outcome.ABSORBED;
    keepsHostTolerance =
        absorbs && forecast.keepsHostTolerance() && fs.admin().health().tolerance().hosts() > 0;
  }

  /** Call it once the masters have declared the disk or the host lost. */
  public void checkDuringFailure() throws AshlarException {
    awaitQuiet();
    ClusterStatus status = fs.admin().status();
    require(
        status.redundancy().missingBlocks() == 0 || reports("REBUILD_STALLED"),
        "Blocks are missing and nothing is rebuilt, but health does not say so");
    require(
        !absorbs || status.redundancy().missingBlocks() == 0,
        "Health said that the loss would be absorbed, but blocks stay missing");
    require(
        !keepsHostTolerance || survivesEachHost(status),
        "Health said that the rebuilt data would survive the loss of a host, but it does not");
    checkAdditions();
    checkOverwrites();
    data.verify();
    awaitQuiet(); // until the replaced blocks are deleted
  }

  /** Health's own figure also depends on the masters, one of which may be on the lost host. */
  private boolean survivesEachHost(ClusterStatus status) throws AshlarException {
    for (ClusterStatus.Server server : status.servers()) {
      long[] disks =
          status.disks().stream()
              .filter(disk -> disk.server().equals(server.name()))
              .mapToLong(ClusterStatus.Disk::id)
              .toArray();
      if (!fs.admin().risk(disks, RiskPage.Cursor.START).files().isEmpty()) {
        return false;
      }
    }
    return true;
  }

  /** Adds files until one is refused, and compares the amount with the promise, df and health. */
  private void checkAdditions() throws AshlarException {
    long promised = before.usableFreeBytes() / 3;
    long announced = waits.currentSpace().usableFreeBytes();
    long error = announced / 100 * DF_ERROR_PERCENT + (long) DF_ERROR_FILES * data.fileBytes();
    require(announced >= promised, "df shows less than a third of the earlier free space");
    require(!reports("CLUSTER_FULL"), "Health calls the cluster full, but df shows free space");
    long added = addUntilRefused();
    String outcome = "Clients could add " + added + " bytes";
    require(added >= promised, outcome + ", which is less than a third of the earlier free space");
    require(added >= announced - error, outcome + ", but df had shown " + announced + " as free");
    long left = waits.currentSpace().usableFreeBytes();
    require(left <= error, "A write was refused, but df shows " + left + " bytes as free");
    require(
        reports("CLUSTER_FULL") || reports("CLUSTER_NEARLY_FULL"),
        "A write was refused, but health does not call the cluster full");
    data.removeTree(data.inode(UsedData.ROOT), ADDED);
  }

  private long addUntilRefused() throws AshlarException {
    String directory = UsedData.ROOT + "/" + ADDED;
    var _ = fs.mkdirs(directory, 0755);
    byte[] content = files.content(ADDED, data.fileBytes());
    int limit = Math.toIntExact(before.rawBytes() / content.length);
    AtomicInteger added = new AtomicInteger();
    SeededFiles.Task add =
        index -> {
          files.put(directory + "/" + index, content);
          added.incrementAndGet();
        };
    require(
        !Calls.attempt(() -> files.forEach(0, limit, add), ErrorCode.NO_SPACE),
        "The cluster accepts more data than its disks hold");
    return (long) added.get() * content.length;
  }

  /** Replaces a working set again and again, until twice the earlier free space is written. */
  private void checkOverwrites() throws AshlarException {
    int workingSet =
        Math.clamp(before.usableFreeBytes() / 6 / data.fileBytes(), 1, data.largeFiles());
    long roundBytes = (long) workingSet * data.fileBytes();
    for (long written = 0; written < 2 * before.usableFreeBytes(); written += roundBytes) {
      Deadline deadline = new Deadline(files.world(), RECLAIM);
      // A tiny cluster is overwritten faster than its servers delete the replaced blocks.
      while (!Calls.attempt(
          () -> files.forEach(0, workingSet, data::writeLargeFile), ErrorCode.NO_SPACE)) {
        require(!deadline.expired(), "Overwrites are refused after " + written + " bytes");
        waits.sleep(Duration.ofSeconds(3));
      }
    }
  }

  /** Call it once the disk has been replaced, or the host is back. */
  public void checkRecovery() throws AshlarException {
    waits.awaitRedundancy();
    waits.until(
        "health to recover",
        () ->
            fs.admin().health().reasons().stream()
                .filter(reason -> UNFINISHED.contains(reason.code()))
                .map(HealthReason::toString)
                .findFirst()
                .orElse(""));
    requirePolicy();
    data.verify();
  }

  private void requirePolicy() throws AshlarException {
    for (var request = ExtentRequest.ScanContent.all(1_000); request != null; ) {
      ExtentReply.ContentPage page = fs.admin().scanContent(request);
      for (ExtentReply.FileContent file : page.files()) {
        require(
            !file.path().startsWith(UsedData.ROOT + "/")
                || file.chunks().stream().allMatch(c -> c.policy().equals(file.attr().policy())),
            "Health has recovered, but " + file.path() + " is not stored under its policy");
      }
      request = page.next();
    }
  }

  /** Waits until rebuilds, moves and deletions have ended or stalled. */
  private void awaitQuiet() throws AshlarException {
    long[] last = {-1};
    waits.until(
        "background work to end",
        () -> {
          ClusterStatus status = fs.admin().status();
          long activity =
              status.rebuild().doneBlocks()
                  + status.disks().stream().mapToLong(ClusterStatus.Disk::blocks).sum();
          if (activity == last[0]) {
            return "";
          }
          last[0] = activity;
          waits.sleep(QUIET);
          return "blocks are still being written or deleted";
        });
  }

  private boolean reports(String code) throws AshlarException {
    return fs.admin().health().reasons().stream().anyMatch(reason -> reason.code().equals(code));
  }

  private void require(boolean condition, String violation) throws AshlarException {
    if (!condition) {
      HealthReport health = fs.admin().health();
      StringBuilder text = new StringBuilder(violation);
      text.append("\n  df before: ").append(before).append("\n  df now: ").append(fs.statfs());
      health.reasons().forEach(reason -> text.append("\n  ").append(reason));
      fs.admin().status().disks().forEach(disk -> text.append("\n  ").append(disk));
      throw new AssertionError(text.toString());
    }
  }
}
