package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.files.VolumeDirectory;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * Measures the metadata, the Raft entries and the disk space that volumes take in a benchmark. It
 * can first wait until the volume-cleaner job has finished its work.
 */
@NullMarked
record VolumeCosts(AshlarFileSystem fs) {
  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration TIMEOUT = Duration.ofHours(1);

  /** The content of the masters' store, without the overhead of its pages. */
  record Metadata(long rows, long bytes) {}

  /** Reads a metadata backup, which has every row. */
  Metadata metadata() throws IOException {
    long backup = RealWorld.INSTANCE.random().nextLong(1, Long.MAX_VALUE);
    long rows = 0;
    long bytes = 0;
    boolean last = false;
    for (long number = 0; !last; number++) {
      BackupPage page =
          fs.admin().recovery(new RecoveryRequest.ReadBackup(backup, number), BackupPage.class);
      rows += page.rows().size();
      bytes += page.rows().stream().mapToLong(row -> row.key().length + row.value().length).sum();
      last = page.last();
    }
    var _ = fs.admin().recovery(new RecoveryRequest.PinBackup(backup, 0), MasterReply.Done.class);
    return new Metadata(rows, bytes);
  }

  long raftEntries() throws IOException {
    return fs.admin().status().masters().stream()
        .mapToLong(ClusterStatus.Master::applied)
        .max()
        .orElseThrow();
  }

  /** The bytes on all disks, including those that await deletion. */
  long diskBytes() throws IOException {
    return fs.admin().status().disks().stream().mapToLong(ClusterStatus.Disk::usedBytes).sum();
  }

  /** The extents of all volumes, snapshots and stores. Hard links count once. */
  long extents() throws IOException {
    long extents = 0;
    for (long inode : files().stream().map(file -> file.attr().inode()).distinct().toList()) {
      extents +=
          Calls.orElse(() -> fs.internal().usage(inode).usage().extents(), 0L, ErrorCode.NOT_FOUND);
    }
    return extents;
  }

  /** Waits until all snapshots are absorbed, and no log or lane has grown for a while. */
  void awaitRest(Duration quiet) throws IOException, InterruptedException {
    long startNs = System.nanoTime();
    long changedNs = startNs;
    List<String> last = List.of();
    while (true) {
      List<MasterReply.Entry> files = files();
      List<String> now =
          files.stream()
              .filter(file -> !file.name().contains("@.index-"))
              .map(file -> file.name() + " " + file.attr().size())
              .toList();
      if (!now.equals(last) || files.stream().anyMatch(VolumeCosts::isUnabsorbed)) {
        changedNs = System.nanoTime();
      } else if (System.nanoTime() - changedNs >= quiet.toNanos()) {
        return;
      }
      if (System.nanoTime() - startNs > TIMEOUT.toNanos()) {
        throw new IOException("The volumes have not come to rest within an hour");
      }
      last = now;
      Thread.sleep(POLL);
    }
  }

  private static boolean isUnabsorbed(MasterReply.Entry file) {
    return file.name().matches("[^.@][^@]*@[^.].*") && !LogHead.isStub(file.attr().size());
  }

  private List<MasterReply.Entry> files() throws IOException {
    long directory = fs.resolve(VolumeFiles.DIRECTORY).attr().inode();
    return new VolumeDirectory(fs, RealWorld.INSTANCE, directory).entries("");
  }
}
