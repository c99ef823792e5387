package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.replication.site.SiteReplication;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Two sites, and for each test a job with a directory and two volumes that has had one round. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class SiteJobs {
  private static final int BYTES = 4_096;

  Site first;
  Site second;
  private int jobs;

  String job;
  String files;
  String disk;
  String other;

  @BeforeAll
  void start(@TempDir Path dir) throws IOException {
    first = new Site(Files.createDirectory(dir.resolve("first")));
    second = new Site(Files.createDirectory(dir.resolve("second")));
    first.startVolumeJob();
    second.startVolumeJob();
  }

  @AfterAll
  void stop() {
    try (var _ = first) {
      second.close();
    }
  }

  @BeforeEach
  void setUpJob() throws IOException {
    job = "j" + ++jobs;
    files = "/" + job;
    disk = job + "-a";
    other = job + "-b";
    first.fs.mkdirs(files, 0755);
    for (String volume : List.of(disk, other)) {
      first.volumes.create(VolumeRef.parse(volume), 1 << 20, "");
    }
    writeAll(first, 1);
    replicate(files + " --prefix " + job + "-");
  }

  String command(String options) {
    return "replicate --job " + job + second.target() + " " + options;
  }

  String replicate(String options) {
    return first.run(command(options)).text();
  }

  static void write(Site site, String name, int value) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES).putInt(0, value);
    if (name.startsWith("/")) {
      try (FileWriter writer = site.fs.stage(name + "/file", StageOptions.DEFAULT)) {
        writer.write(bytes);
        writer.commit();
      }
    } else {
      try (AttachedVolume volume = site.volumes.attach(VolumeRef.parse(name), () -> 8 << 20)) {
        volume.write(0, bytes);
        volume.flush();
      }
    }
  }

  static int read(Site site, String name) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    if (name.startsWith("/")) {
      try (FileReader reader = site.fs.reader(name + "/file")) {
        reader.read(0, bytes);
      }
    } else {
      try (AttachedVolume volume =
          site.volumes.attachReadOnly(VolumeRef.parse(name), () -> 8 << 20)) {
        volume.read(0, bytes);
      }
    }
    return bytes.getInt(0);
  }

  List<String> members() {
    return List.of(disk, other, files);
  }

  void writeAll(Site site, int value) throws IOException {
    for (String name : members()) {
      write(site, name, value);
    }
  }

  List<Integer> readAll(Site site) throws IOException {
    List<Integer> values = new ArrayList<>();
    for (String name : members()) {
      values.add(read(site, name));
    }
    return values;
  }

  void assertReadOnly(Site site) {
    for (String name : members()) {
      AshlarException refusal = assertThrows(AshlarException.class, () -> write(site, name, -1));
      assertTrue(AshlarException.hasReason(refusal, ErrorReason.READ_ONLY_COPY), refusal::toString);
    }
  }

  /** A job whose process dies at its so many-th piece of data. */
  SiteReplication dyingAt(int change) throws AshlarException {
    AtomicInteger left = new AtomicInteger(change);
    return job(
        _ -> {},
        each -> {
          if (each instanceof Change.Data && left.decrementAndGet() == 0) {
            throw new CancellationException();
          }
        });
  }

  SiteReplication job(Consumer<String> notices, Consumer<Change> progress) throws AshlarException {
    return job(access(first, notices), access(second, notices), notices, progress);
  }

  SiteReplication job(
      SiteAccess home, SiteAccess peer, Consumer<String> notices, Consumer<Change> progress)
      throws AshlarException {
    return new SiteReplication(
        home,
        peer,
        job,
        new SiteReplication.Listener() {
          @Override
          public void notice(String line) {
            notices.accept(line);
          }

          @Override
          public void progress(Change each) {
            progress.accept(each);
          }
        });
  }

  static SiteAccess access(Site site, Consumer<String> notices) throws AshlarException {
    return new SiteAccess(site.fs, RealWorld.INSTANCE, "the test", notices);
  }

  static void awaitHealth(Site site, String text) {
    InProcessCluster.await(text, () -> site.attempt("health", new byte[0]).text().contains(text));
  }
}
