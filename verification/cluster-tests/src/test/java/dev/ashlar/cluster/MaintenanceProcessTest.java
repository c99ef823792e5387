package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The maintenance processes of three real masters, as they are killed and paused. */
@Tag("extended")
class MaintenanceProcessTest {
  private static LocalCluster cluster;
  private static AshlarFileSystem fs;

  @BeforeAll
  static void start() throws IOException {
    cluster = LocalCluster.start(3, 3, "rs-2-1");
    fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
  }

  @AfterAll
  static void stop() throws IOException {
    fs.close();
    try {
      cluster.mustHaveMetNoBug();
    } finally {
      cluster.close();
    }
  }

  private static Optional<ProcessHandle> process(String master) {
    return ProcessHandle.of(cluster.pid(master)).orElseThrow().children().findAny();
  }

  private static List<JobStatus> jobs(String name) throws IOException {
    return fs.admin().jobs().stream().filter(job -> job.name().equals(name)).toList();
  }

  /** The master whose process alone runs the schedules, or an empty name. */
  private static String primary() throws IOException {
    List<JobStatus> jobs = jobs("snapshot-schedule");
    return jobs.size() == 1 && jobs.getFirst().lastSuccessMs() > 0
        ? jobs.getFirst().runner().replaceFirst(".* ", "")
        : "";
  }

  private static void awaitAllProcesses() {
    Await.until(
        "all processes to check in",
        Duration.ofMinutes(2),
        () -> jobs("re-encoder").size() == 3 && !primary().isEmpty());
  }

  private static void signal(ProcessHandle process, String signal) {
    Shell.run(Duration.ofSeconds(10), List.of("kill", "-" + signal, "" + process.pid()))
        .mustSucceed();
  }

  @Test
  void commandListsJobsAndDuties() {
    awaitAllProcesses();
    String table = cluster.run("jobs").mustSucceed().out();
    for (String name :
        List.of("backup", "compactor", "volume-cleaner", "scrub", "healing", "leases")) {
      assertTrue(table.lines().anyMatch(line -> line.startsWith(name + " ")), table);
    }
    assertTrue(cluster.run("jobs", "--json").mustSucceed().out().contains("\"lastSuccessMs\""));
  }

  @Test
  @Tag("slow")
  void killedProcessIsRestartedAndRepeatedExitsAreReported() throws IOException {
    awaitAllProcesses();
    for (int i = 0; i < 3; i++) {
      ProcessHandle killed = process("master-1").orElseThrow();
      killed.destroyForcibly();
      InProcessCluster.await(
          "a new process", () -> process("master-1").filter(p -> !p.equals(killed)).isPresent());
    }
    assertTrue(
        Files.readString(cluster.dir().resolve("logs/master-1.log"))
            .contains("exited with code 137"));
    InProcessCluster.await(
        "a warning", () -> cluster.run("health").out().contains("process of master-1 has ended"));
  }

  @Test
  @Tag("slow")
  void schedulesContinueWhileTheirProcessIsPausedAndItIsReplaced() throws IOException {
    awaitAllProcesses();
    ProcessHandle paused = process(primary()).orElseThrow();
    signal(paused, "STOP");
    try {
      long directory = fs.mkdirs("/scheduled", 0755).inode();
      fs.snapshots().schedule(new TreeCommand.SetSchedule(directory, "", 3_600_000, 1));
      InProcessCluster.await("a snapshot", () -> !fs.snapshots().list(directory).isEmpty());
      Await.until("its master to kill it", Duration.ofMinutes(3), () -> !paused.isAlive());
    } finally {
      paused.destroyForcibly();
    }
  }

  @Test
  @Tag("slow")
  void jobsLeaveAPausedLeaderAndItsProcessEndsWithIt() {
    awaitAllProcesses();
    String first = cluster.leader();
    ProcessHandle orphan = process(first).orElseThrow();
    cluster.signal(first, "STOP");
    try {
      InProcessCluster.await("the job to move", () -> !List.of("", first).contains(primary()));
    } finally {
      cluster.kill(first);
      cluster.up();
    }
    // An orphan that nobody reaps stays alive as a zombie, but has no command.
    InProcessCluster.await("the process to end", () -> orphan.info().command().isEmpty());
  }

  @Test
  @Tag("slow")
  void allProcessesReencodeAfterAnOutage() throws IOException {
    cluster.run("server", "maintenance", "server-3").mustSucceed();
    cluster.kill("server-3");
    for (int i = 0; i < 40; i++) {
      try (FileWriter writer = fs.stage("/narrow-" + i, StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap(content(i)));
        writer.commit();
      }
    }
    awaitAllProcesses();
    assertTrue(isNarrow());
    cluster.up();
    cluster.run("server", "resume", "server-3").mustSucceed();
    InProcessCluster.await("all data to be re-encoded", () -> !isNarrow());
    InProcessCluster.await(
        "each process to report its files",
        () ->
            jobs("re-encoder").stream().filter(job -> job.progress().getFirst().value() > 0).count()
                == 3);
    for (int i = 0; i < 40; i++) {
      assertEquals(
          0, fs.internal().usage(fs.resolve("/narrow-" + i).attr().inode()).usage().foreignBytes());
      FixtureFiles.expect(fs, "narrow-" + i, content(i));
    }
  }

  /** The first file has several chunks. */
  private static byte[] content(int file) {
    return FixtureFiles.bytes(file, file == 0 ? 40 << 20 : 10_000);
  }

  private static boolean isNarrow() throws IOException {
    return fs.admin().health().reasons().stream()
        .anyMatch(reason -> reason.code().equals("DATA_NARROW"));
  }
}
