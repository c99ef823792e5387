package dev.ashlar.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.launcher.local.ClusterDirectory;
import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.Ports;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs each benchmark case on a tiny workload. The figures are not checked. */
final class BenchTest {
  @Test
  @Tag("extended")
  @Tag("slow")
  void someCasesRun(@TempDir Path dir) throws Exception {
    measure(dir, "put", "meta");
  }

  @Test
  void anExistingDirectoryIsNotGivenToAPeer(@TempDir Path dir) throws Exception {
    Path kept = Files.writeString(dir.resolve("kept"), "text");
    try (Peer peer = new Peer(dir, Map.of())) {
      assertThrows(IOException.class, peer::open);
    }
    assertTrue(Files.exists(kept));
  }

  @Test
  void aDirectoryWithFilesIsLeftAlone(@TempDir Path dir) throws Exception {
    Path kept = Files.writeString(dir.resolve("kept"), "text");
    assertEquals(2, dev.ashlar.bench.Main.measure("meta", "--dir", dir.toString()));
    assertTrue(Files.exists(kept));
  }

  @Test
  @Tag("extended")
  @Tag("slow")
  void anInterruptedRunLeavesNoCluster(@TempDir Path dir) throws Exception {
    List<String> command =
        JavaProcess.command("dev.ashlar.bench.Main", "-Dashlar.program=" + program(dir));
    Path cluster = dir.resolve("cluster");
    command.addAll(List.of("meta", "--files=1000000", "--size=1", "--masters=1", "--servers=2"));
    command.addAll(
        List.of("--policy=mirror-2", "--port=" + Ports.forCluster(), "--dir=" + cluster));
    Process bench =
        new ProcessBuilder(command).redirectError(dir.resolve("errors").toFile()).start();
    try {
      assertTrue(bench.inputReader().readLine().startsWith("memory"));
      var servers = new ClusterDirectory(cluster).processes().values();
      assertEquals(3, servers.size());
      bench.destroy();
      assertTrue(bench.waitFor(2, TimeUnit.MINUTES));
      assertFalse(Files.exists(cluster), Files.readString(dir.resolve("errors")));
      assertTrue(servers.stream().noneMatch(ProcessHandle::isAlive));
    } finally {
      bench.destroy();
    }
  }

  @Test
  @Tag("slow")
  void volumeJobsRun(@TempDir Path dir) throws Exception {
    assumeTrue(Fio.isInstalled() || "true".equals(System.getenv("CI")), "needs fio");
    measure(dir, "volume-jobs", "--seconds", "1");
  }

  @Test
  @Tag("slow")
  void mappingsShareTwoProcesses(@TempDir Path dir) throws Exception {
    assumeTrue(
        HardDiskCase.isSupported() && Fio.isInstalled(), "needs root, FUSE, loop devices and fio");
    String text = measure(dir, "meta", "mappings", "--seconds", "1");
    assertTrue(text.contains("\"processes\":2.00"), text);
  }

  @Test
  @Tag("slow")
  void reencodingEnds(@TempDir Path dir) throws Exception {
    System.setProperty("ashlar.program", program(dir).toString());
    assertEquals(
        0,
        dev.ashlar.bench.Main.measure(
            "reencode", "--size=16", "--repeat=1", "--masters=1", "--port=" + Ports.forCluster()));
  }

  @Test
  @Tag("slow")
  void volumeCaseHasTheReleasedFields(@TempDir Path dir) throws Exception {
    assumeTrue(Fio.isInstalled(), "needs fio");
    String text = measure(dir, "volume", "--seconds", "1", "--writes", "1000");
    for (String field : List.of("put-MB/s", "of-put", "get-MB/s", "of-get", "at-once", "writes")) {
      assertTrue(text.contains('"' + field + "\":"), field);
    }
    Matcher space = Pattern.compile("\"at-once\": ?([-0-9.]+)").matcher(text);
    assertTrue(space.find() && Double.parseDouble(space.group(1)) >= 1, text);
  }

  @Test
  @Tag("slow")
  void scaleCaseRuns(@TempDir Path dir) throws Exception {
    measure(dir, "scale", "--seconds", "1");
  }

  @Test
  @Tag("slow")
  void aFractionOfTheReferenceClusterIsExtrapolated(@TempDir Path dir) throws Exception {
    String text = run(dir, 7, List.of("scale", "--fraction=0.0001", "--masters=1", "--seconds=1"));
    for (String step :
        List.of("store", "fsck", "backup", "recovery", "day", "dead-disk", "memory master")) {
      assertTrue(text.contains("\"growth " + step + " "), text);
    }
    assertTrue(text.contains("\"volume-snapshots\":1980,"), text);
  }

  @Test
  @Tag("slow")
  void snapshotsOfVolumesStayWithinTheirBounds(@TempDir Path dir) throws Exception {
    String text = run(dir, 24, List.of("scale", "--volumes", "--masters=1", "--size=160"));
    for (String step : List.of("16 MiB space-at-rest", "160 MiB flush with snapshots")) {
      assertTrue(text.contains("\"volume " + step + "\""), text);
    }
  }

  @Test
  @Tag("slow")
  void s3CaseReportsEveryJob(@TempDir Path dir) throws Exception {
    String text = measure(dir, "s3");
    for (String job : List.of("PUT 16 KiB", "GET 16 KiB", "MB/s", "listing", "peak-MiB")) {
      assertTrue(text.contains(job), text);
    }
  }

  @Test
  @Tag("slow")
  void snapshotCaseReportsBothRatios(@TempDir Path dir) throws Exception {
    String text = measure(dir, "snapshots");
    assertEquals(5, text.lines().filter(line -> line.contains("%-of-no-snapshots")).count(), text);
    assertTrue(text.contains("%-of-full"), text);
  }

  @Test
  @Tag("slow")
  void syncCaseReportsBothRuns(@TempDir Path dir) throws Exception {
    String text = measure(dir, "sync");
    assertTrue(text.contains("first copy") && text.contains("unchanged"), text);
  }

  @Test
  @Tag("slow")
  void tlsCaseRuns(@TempDir Path dir) throws Exception {
    measure(dir, "tls");
  }

  @Test
  @Tag("slow")
  void clientBenchmarksMoveTheBytesTheyReport(@TempDir Path dir) throws Exception {
    System.setProperty("ashlar.program", program(dir).toString());
    ClusterState cluster = new ClusterState();
    cluster.policy = "rs-2-1";
    cluster.masters = 1;
    cluster.servers = 3;
    cluster.port = Ports.forCluster();
    cluster.start();
    try {
      Transferred transferred = new Transferred();
      FileBenchmark file = new FileBenchmark();
      file.bytes = 1_000_000;
      file.setUp(cluster);
      file.put(transferred);
      file.get(transferred);
      VolumeBenchmark volume = new VolumeBenchmark();
      volume.bytes = 4096;
      volume.volumeMib = 2;
      volume.setUp(cluster);
      volume.writeAndFlush(transferred);
      volume.read(transferred);
      assertEquals(2.008192, transferred.megabytes, 1e-9);
    } finally {
      cluster.stop();
    }
  }

  /** Servers are killed, stopped and started again, which takes a minute. */
  @Test
  @Tag("slow")
  void everyCaseRuns(@TempDir Path dir) throws Exception {
    measure(dir);
  }

  private static String measure(Path dir, String... cases) throws Exception {
    List<String> arguments = new ArrayList<>(List.of(cases));
    arguments.addAll(List.of("--masters", cases.length == 0 ? "3" : "1", "--servers", "4"));
    arguments.addAll(List.of("--policy", "rs-2-1", "--size", "4", "--files", "10"));
    return run(dir, List.of(cases).contains("sync") ? 2 : 7, arguments);
  }

  private static String run(Path dir, int minLines, List<String> options) throws Exception {
    List<String> arguments = new ArrayList<>(options);
    arguments.addAll(List.of("--threads", "2", "--repeat", "1", "--port", "" + Ports.forCluster()));
    arguments.addAll(List.of("--json", "--dir", dir.resolve("cluster").toString()));
    ByteArrayOutputStream said = new ByteArrayOutputStream();
    PrintStream out = System.out;
    PrintStream err = System.err;
    System.setProperty("ashlar.program", program(dir).toString());
    System.setOut(new PrintStream(said, true, StandardCharsets.UTF_8));
    System.setErr(System.out);
    int exit;
    try {
      exit = dev.ashlar.bench.Main.measure(arguments.toArray(String[]::new));
    } finally {
      System.setOut(out);
      System.setErr(err);
    }
    String text = said.toString(StandardCharsets.UTF_8);
    assertEquals(0, exit, text);
    List<String> lines = text.lines().toList();
    assertTrue(lines.size() >= minLines, text);
    assertTrue(lines.stream().allMatch(l -> l.startsWith("{\"name\":")), text);
    return text;
  }

  private static Path program(Path dir) throws Exception {
    return JavaProcess.writeScript(dir.resolve("ashlar"));
  }
}
