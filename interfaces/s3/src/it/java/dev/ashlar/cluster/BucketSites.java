package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.ObjectVersions;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.ReplicationJob;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Two sites, of which the second has a lower --max-lock, and a bucket name for each test. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class BucketSites {
  final Instant tomorrow = Instant.now().plus(Duration.ofDays(1)).truncatedTo(ChronoUnit.SECONDS);

  S3Site first;
  S3Site second;
  String bucket;
  String path;
  private int tests;

  @BeforeAll
  void start(@TempDir Path dir) throws IOException {
    first = new S3Site(dir.resolve("first"));
    second = new S3Site(dir.resolve("second"), cluster -> cluster.maxLock(Duration.ofDays(30)));
  }

  @AfterAll
  void stop() {
    try (var _ = first) {
      second.close();
    }
  }

  @BeforeEach
  void nameBucket() {
    bucket = "bucket-" + ++tests;
    path = "/buckets/" + bucket;
  }

  void createWithLock() {
    first.s3.createBucket(b -> b.bucket(bucket).objectLockEnabledForBucket(true));
  }

  String replicate(String options) {
    return "replicate " + path + second.site.target() + " " + options;
  }

  static long inode(S3Site at, String path) throws IOException {
    return at.site.fs.resolve(path).attr().inode();
  }

  List<Long> sizes(S3Site at) {
    return at.versions(bucket).stream().map(S3Site.Version::size).sorted().toList();
  }

  /** Takes a snapshot or replicates, and then moves a directory and a file into a lock bucket. */
  String moveIntoLockBucket(String command) throws IOException {
    String top = "/" + bucket;
    first.site.fs.mkdirs(top, 0755);
    first.s3.createBucket(b -> b.bucket(bucket));
    List.of("d/a", "d/e/b", "d/gone", "f").forEach(key -> first.put(bucket, key, key.length()));
    first.site.run("mv " + path + " " + top + "/plain");
    first.s3.createBucket(b -> b.bucket(bucket));
    first.site.run("mv " + path + " " + top + "/vault");
    first.site.run(command.replace("TOP", top));
    first.site.run("rm " + top + "/plain/d/gone");
    first.site.run("mv " + top + "/plain/d " + top + "/plain/f " + top + "/vault");
    first.site.run("cp " + top + "/vault/f " + top + "/vault/d/later");
    ObjectVersions versions = first.site.fs.objects("/").versions();
    versions.setVersioning(inode(first, top + "/vault"), true);
    versions.setBucketLock(inode(first, top + "/vault"), DefaultRetention.NONE);
    for (String key : List.of("/vault/d/a", "/vault/f")) {
      versions.setLegalHold(inode(first, top + key), true);
    }
    return top;
  }

  static List<String> files(S3Site at, String top) throws IOException {
    List<String> files = new ArrayList<>();
    Subtrees.walk(
        Subtrees.committed(at.site.fs),
        0,
        "/",
        new MasterReply.Entry("", at.site.fs.resolve(top).attr()),
        (_, below, entry) -> {
          if (!entry.attr().isDirectory()) {
            files.add(below.replaceFirst("/.s3-version-.*", "") + ":" + entry.attr().size());
          }
          return entry.attr().isDirectory();
        });
    return files;
  }

  private static DirectoryReplica replica(S3Site at, String top) {
    return new DirectoryReplica(at.site.fs, RealWorld.INSTANCE, top, _ -> {});
  }

  ReplicationJob job(String top, Consumer<Change> progress) {
    return new ReplicationJob(
        RealWorld.INSTANCE,
        new ReplicationJob.Side(replica(first, top), "a", "a"),
        new ReplicationJob.Side(replica(second, top), "b", "b"),
        progress,
        _ -> {});
  }

  static void round(ReplicationJob job, boolean force) throws IOException {
    job.round(new JobSettings.Options(null, null, null, null, Duration.ofHours(1)), force, true);
  }

  /** Stops a round after its first record of a kind. */
  void interruptRound(String top, Class<? extends Change> after) {
    Consumer<Change> stop =
        change -> {
          if (after.isInstance(change)) {
            throw new CancellationException();
          }
        };
    assertThrows(CancellationException.class, () -> round(job(top, stop), false));
  }
}
