package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.TreeCommand;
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

  private static boolean schedulesRunBeside(String master) throws IOException {
    return jobs("snapshot-schedule").stream()
        .anyMatch(job -> job.runner().endsWith(master) && job.lastSuccessMs() > 0);
  }

  private static void awaitAllProcesses() {
    InProcessCluster.await(
        "all processes to check in",
        () -> jobs("re-encoder").size() == 3 && schedulesRunBeside(cluster.leader()));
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
  void killedProcessIsRestarted() throws IOException {
    awaitAllProcesses();
    String leader = cluster.leader();
    ProcessHandle first = process(leader).orElseThrow();
    first.destroyForcibly();
    InProcessCluster.await(
        "a new process", () -> process(leader).filter(p -> !p.equals(first)).isPresent());
    assertTrue(
        Files.readString(cluster.dir().resolve("logs/" + leader + ".log"))
            .contains("exited with code 137"));
  }

  @Test
  void schedulesContinueWhileTheLeadersProcessIsPaused() throws IOException {
    awaitAllProcesses();
    ProcessHandle paused = process(cluster.leader()).orElseThrow();
    signal(paused, "STOP");
    try {
      long directory = fs.mkdirs("/scheduled", 0755).inode();
      fs.snapshots().schedule(new TreeCommand.SetSchedule(directory, "", 3_600_000, 1));
      InProcessCluster.await("a snapshot", () -> !fs.snapshots().list(directory).isEmpty());
    } finally {
      signal(paused, "CONT");
    }
    InProcessCluster.await(
        "the job to move back",
        () -> jobs("snapshot-schedule").size() == 1 && schedulesRunBeside(cluster.leader()));
  }

  @Test
  void jobsLeaveAPausedLeaderAndItsProcessEndsWithIt() {
    awaitAllProcesses();
    String first = cluster.leader();
    ProcessHandle orphan = process(first).orElseThrow();
    cluster.signal(first, "STOP");
    try {
      InProcessCluster.await(
          "the job to move",
          () -> !cluster.leader().equals(first) && schedulesRunBeside(cluster.leader()));
    } finally {
      cluster.kill(first);
      cluster.up();
    }
    // An orphan that nobody reaps stays alive as a zombie, but has no command.
    InProcessCluster.await("the process to end", () -> orphan.info().command().isEmpty());
  }

  @Test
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
      assertEquals(0, fs.usage(fs.resolve("/narrow-" + i).attr().inode()).usage().foreignBytes());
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
