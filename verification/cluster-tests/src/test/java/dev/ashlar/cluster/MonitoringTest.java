package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cli.Json;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.testing.SourceTree;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/** Metrics, probes and the console of real processes. */
@Tag("extended")
class MonitoringTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final Path DEPLOY = SourceTree.ROOT.resolve("deploy");
  private static final String MARKUP = "<img src=x onerror=document.title=1> \"&amp;' #?%+";
  private static final int MASTERS = 3;
  private static final int SERVERS = 3;
  private static final int NBD = MASTERS + SERVERS;
  private static final int MOUNT = NBD + 1;
  private static final int REPLICATE = MOUNT + 1;
  private static final int S3 = REPLICATE + 1;

  @TempDir static Path dir;
  private static HttpClient http;
  private static LocalCluster cluster;
  private static Browser browser;
  private static int firstPort;
  private static int follower;

  @BeforeAll
  static void start() throws Exception {
    firstPort = LocalCluster.freePorts();
    cluster =
        LocalCluster.start(MASTERS, SERVERS, "rs-2-1", "--http", address(0), "--down-after", "6s");
    http = HttpClient.newHttpClient();
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      try (FileWriter writer = fs.stage("/" + MARKUP, StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap("x".repeat(1 << 20).getBytes(UTF_8)));
        writer.commit();
      }
      long many = fs.mkdirs("/many", 0755).inode();
      for (int i = 100; i < 205; i++) {
        fs.mknod(many, "f" + i, 0644, "");
      }
      new VolumeService(fs, RealWorld.INSTANCE, "test", LIMIT)
          .create(VolumeRef.parse("db"), 64 << 20, "");
      long project = fs.mkdirs("/projects/" + MARKUP, 0755).inode();
      fs.mknod(project, "report", 0644, "");
      fs.quotas().set(project, 1 << 20, 10);
      fs.snapshots()
          .schedule(new TreeCommand.SetSchedule(project, "", Duration.ofDays(7).toMillis(), 24));
      for (int i = 0; i < 102; i++) {
        fs.snapshots().create(project, "s" + i);
      }
      fs.snapshots().lock(project, "s101", Duration.ofDays(1));
      fs.snapshots().hold(project, "s101", "job", "");
    }
  }

  @BeforeEach
  void restartKilledProcesses() throws IOException {
    if (!cluster.isComplete()) {
      cluster.up();
      cluster.awaitHealthy();
    }
    follower = cluster.leader().equals("master-1") ? 1 : 0;
  }

  @AfterAll
  static void stop() throws IOException {
    try (var _ = cluster;
        var _ = http;
        var _ = browser) {
      browser = null;
    }
  }

  private static String address(int process) {
    return "127.0.0.1:" + (firstPort + process);
  }

  private static HttpResponse<String> get(int process, String path) throws Exception {
    return http.send(
        HttpRequest.newBuilder(URI.create("http://" + address(process) + path))
            .timeout(LIMIT)
            .build(),
        HttpResponse.BodyHandlers.ofString());
  }

  private static void awaitReadiness(int process, int status) {
    Await.until(
        "/readyz of process " + process + " is " + status,
        LIMIT,
        () -> get(process, "/readyz").statusCode() == status);
  }

  private static void open(String view) throws Exception {
    if (browser == null) {
      browser = new Browser(dir.resolve("profile"));
    }
    browser.open("http://" + address(follower) + "/#" + view);
  }

  private static void run(String... command) {
    Shell.run(LIMIT, List.of(command)).mustSucceed();
  }

  private static Process startGateway(int process, String... arguments) throws IOException {
    List<String> command = Shell.command(arguments);
    command.addAll(List.of("--cluster", cluster.address(), "--http", address(process)));
    return new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(dir.resolve(arguments[0] + ".log").toFile())
        .start();
  }

  @Test
  void alertRulesPassTheirTests() {
    String promtool = Browser.program("promtool");
    run(promtool, "check", "config", DEPLOY + "/prometheus/prometheus.yaml");
    run(promtool, "test", "rules", DEPLOY + "/prometheus/alerts-test.yaml");
  }

  @Test
  void dashboardQueriesAreValid() throws IOException {
    List<Map<String, String>> rules = new ArrayList<>();
    try (JsonParser json =
        new JsonFactory()
            .createParser(
                ObjectReadContext.empty(), DEPLOY.resolve("grafana/ashlar.json").toFile())) {
      while (json.nextToken() != null) {
        if ("expr".equals(json.currentName())) {
          rules.add(
              Map.of(
                  "record",
                  "panel" + rules.size(),
                  "expr",
                  json.nextStringValue().replace("$__rate_interval", "1m")));
        }
      }
    }
    assertFalse(rules.isEmpty());
    Path file =
        Files.writeString(
            dir.resolve("panels.yaml"),
            Json.pretty(Map.of("groups", List.of(Map.of("name", "panels", "rules", rules)))));
    run(Browser.program("promtool"), "check", "rules", file.toString());
  }

  @Test
  void namesStayTextAndBlocksAreLocated() throws Exception {
    open("files");
    browser.awaitText(".entry.file", MARKUP);
    assertEquals(0, browser.count("main img"));
    browser.enter(".entry.file", "");
    browser.awaitText("thead", "server-3");
    browser.awaitText(".trail", MARKUP);
    assertEquals(
        List.of(2, 1, 0),
        List.of(
            browser.count(".block.accent"),
            browser.count(".block.second"),
            browser.count("main img")));
  }

  @Test
  void pagesFitAPhoneAndADesktop() throws Exception {
    open("volumes");
    browser.awaitText("tbody", "tolerates the loss of 1 disk");
    assertEveryPageFits();
  }

  /** No page scrolls sideways, and no state or health is cut off. */
  private static void assertEveryPageFits() throws Exception {
    for (int width : List.of(390, 1280)) {
      browser.setWidth(width);
      for (String view :
          "overview servers history events volumes buckets files snapshots replication quotas jobs what-if"
              .split(" ", -1)) {
        open(view);
        Await.until(
            view + " is loaded",
            LIMIT,
            () ->
                browser
                    .evaluate(
                        "String(document.querySelector('.top nav a[aria-current]').hash === '#"
                            + view
                            + "' && !!document.querySelector('main section') && !document.querySelector('main').innerText.includes('Loading'))")
                    .equals("true"));
        assertEquals(
            "0",
            browser.evaluate(
                "String(document.documentElement.scrollWidth - document.documentElement.clientWidth)"),
            view + " at " + width);
        assertEquals(
            "",
            browser.evaluate(
                """
                [...document.querySelectorAll('td:nth-child(2) > .badge')]
                  .filter(badge => badge.getBoundingClientRect().right > innerWidth).map(badge => badge.innerText).join()\
                """),
            view + " at " + width);
      }
    }
  }

  @Test
  void historyIsShown() throws Exception {
    open("history?period=day");
    browser.awaitText(".notice", "no forecast yet");
    browser.awaitText(".history", "Volumes");
    assertEquals(5, browser.count(".history .chart"));
    assertEquals(400, get(follower, "/api/history?period=week").statusCode());
  }

  @Test
  void eventsAndReleasesAreShown() throws Exception {
    cluster.run("mkdir", "/rtl\u202egpj").mustSucceed();
    cluster.run("snapshot", "create", "/rtl\u202egpj@s").mustSucceed();
    cluster.run("snapshot", "rm", "/rtl\u202egpj@s").mustSucceed();
    open("events");
    browser.awaitText("tbody", "removed the snapshot s of /rtl\\u202egpj");
    assertEquals(0, browser.count("main img"));
    open("servers");
    browser.awaitText("[aria-label='Chunk servers']", Release.VERSION);
    browser.enter("[aria-label=Disks] tbody a", "");
    browser.awaitText("[aria-label='Disk errors']", "OK");
  }

  @Test
  @Tag("slow")
  void largeDirectoriesArePaged() throws Exception {
    open("files?path=/many");
    browser.awaitText(".entry", "f100");
    assertEquals(100, browser.count(".entry"));
    browser.enter("[rel=next]", "");
    browser.awaitText(".entry", "f200");
    assertEquals(5, browser.count(".entry"));
    browser.enter("input", "f15");
    browser.awaitText(".entry", "f150");
    open("files?path=/absent");
    browser.awaitText("main", "Cannot show this path");
  }

  @Test
  @Tag("slow")
  void volumesAndLossesAreShown() throws Exception {
    open("volumes");
    browser.awaitText("tbody", "64 MiB");
    open("what-if");
    browser.awaitText("tbody", "Host server-1");
    browser.enter("[data-host=server-1] .button", "");
    browser.awaitText(".notice", "All data would stay readable");
    browser.awaitText("main", "enough would remain for writes");
    browser.awaitText(".notice", "absorb the loss");
    browser.enter("[data-host=server-2] .disk", "");
    browser.awaitText("tbody", MARKUP);
    assertEquals(404, get(follower, "/api/risk?server=typo").statusCode());
  }

  @Test
  @Tag("slow")
  void snapshotsQuotasAndBackupAgeAreShown() throws Exception {
    open("quotas");
    browser.awaitText("tbody", MARKUP);
    browser.awaitText("tbody", "0 B of 1 MiB");
    browser.awaitText("tbody", "1 of 10");
    assertEquals(0, browser.count("main img"));
    open("buckets?root=/projects");
    browser.awaitText("tbody", MARKUP);
    browser.awaitText("tbody", "1 MiB, 10 files");
    assertEquals(0, browser.count("main img"));
    open("jobs");
    browser.awaitText("tbody", "maintenance of master-");
    open("jobs?duties=1");
    browser.awaitText("tbody", "blocks left 0");
    cluster.run("metadata", "backup").mustSucceed();
    open("snapshots");
    browser.awaitText(".tiles", " ago");
    browser.awaitText("[aria-label=Snapshots]", MARKUP);
    browser.awaitText("[aria-label=Snapshots]", "Locked until ");
    browser.awaitText("[aria-label=Snapshots]", "Held by job");
    browser.awaitText("[aria-label=Schedules]", MARKUP);
    browser.awaitText("[aria-label=Schedules]", "7 days");
    assertEquals(0, browser.count("main img"));
    assertEquals(100, browser.count("[aria-label=Snapshots] tbody tr"));
    browser.enter("[rel=next]", "");
    browser.awaitText("[aria-label=Snapshots]", "s0");
    browser.enter("[aria-label=Snapshots] td:nth-child(2) a", "");
    browser.awaitText(".entry.file", "report");
    assertEquals(400, get(follower, "/api/snapshots?schedules=-1").statusCode());
  }

  @Test
  @Tag("slow")
  void contentPolicyAndHostCheckApply() throws Exception {
    open("overview");
    assertEquals(
        "script-src-elem",
        browser.evaluate(
            """
            new Promise(resolve => {
              addEventListener('securitypolicyviolation', event => resolve(event.effectiveDirective));
              import('data:text/javascript,').then(() => resolve('allowed'), () => {});
            })\
            """));
    for (String path : List.of("/", "/api/files", "/metrics")) {
      browser.open("http://unknown.test:" + firstPort + path);
      browser.awaitText("body", "Unknown Host header");
    }
    assertEquals(404, get(follower, "/Console.class").statusCode());
  }

  @Test
  void metricsAreValidAndCoverRulesDashboardAndManual() throws Exception {
    assumeTrue(
        Files.isWritable(Path.of("/dev/fuse")) || "true".equals(System.getenv("CI")),
        "needs /dev/fuse");
    String nbdcopy = Browser.program("nbdcopy");
    Path mountPoint = Files.createDirectory(dir.resolve("mnt"));
    Path data = Files.writeString(dir.resolve("data"), "y".repeat(1 << 20));
    List<Process> gateways =
        List.of(
            startGateway(NBD, "nbd", "--socket", dir + "/nbd"),
            startGateway(MOUNT, "mount", mountPoint.toString(), "--foreground"),
            startGateway(
                REPLICATE,
                "replicate",
                "/many",
                "--as=/many-copy",
                "--to=" + cluster.address(),
                "--every=1h"),
            startGateway(S3, "s3", "--listen", address(S3 + 1)));
    try {
      IntStream.rangeClosed(0, S3).forEach(process -> awaitReadiness(process, 200));
      run(nbdcopy, "--flush", data.toString(), "nbd+unix:///db?socket=" + dir + "/nbd");
      Await.until(
          "writes appear in the chart",
          LIMIT,
          () -> {
            Files.write(mountPoint.resolve("copy"), Files.readAllBytes(data));
            return get(follower, "/api/status")
                .body()
                .matches(".*\"history\":.*\"writeRate\":[1-9].*");
          });
      Await.until(
          "replicate exports its metrics",
          LIMIT,
          () -> get(REPLICATE, "/metrics").body().contains("ashlar_replication_"));
      open("replication");
      browser.awaitText("tbody", "/many-copy at ");
      browser.awaitText("tbody", "2 rounds and 24h,8d");
      browser.awaitText("tbody", "source");
      putObject();
      List<String> samples;
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
        CommandChannel channel = fs.internal().commandChannel();
        SiteJob.Scope scope = new SiteJob.Scope(List.of(), true, "none", false);
        SiteJob job =
            new SiteJob(
                "site",
                0,
                ReplicaState.Role.COPY,
                0,
                1,
                "site1",
                new SiteJob.Settings(scope, 0),
                2_000,
                List.of(),
                List.of(),
                true);
        var _ = channel.submit(new TreeCommand.PutSiteJob(job), MasterReply.Done.class);
        samples = scrapeAll();
        var _ = channel.submit(new TreeCommand.RemoveSiteJob("site"), MasterReply.Done.class);
      }
      assertTrue(samples.contains("ashlar_site_job_role{name=\"site\",role=\"copy\"} 1.0"));
      assertTrue(samples.contains("ashlar_site_job_round_timestamp_seconds{name=\"site\"} 2.0"));
      assertTrue(
          samples.contains(
              "ashlar_volume_bytes_total{operation=\"write\",volume=\"db\"} 1048576.0"));
      assertEquals(
          1,
          Collections.frequency(samples, "ashlar_tolerated_failures{unit=\"master\"} 1.0"),
          "only the leader exports it");
      for (String file :
          List.of(
              "prometheus/alerts.yaml", "grafana/ashlar.json", "../docs/reference/METRICS.md")) {
        assertEquals(Set.of(), unknownMetrics(DEPLOY.resolve(file), samples), file);
      }
    } finally {
      gateways.forEach(Process::destroy);
      for (Process gateway : gateways) {
        if (!gateway.waitFor(LIMIT)) {
          gateway.destroyForcibly();
        }
      }
    }
  }

  private static void putObject() throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
        S3Client s3 =
            S3GatewayTest.connect(
                address(S3 + 1), fs.accessKeys().create("test", List.of(), false))) {
      s3.createBucket(b -> b.bucket("bucket"));
      s3.putObject(b -> b.bucket("bucket").key("key"), RequestBody.fromString("text"));
      s3.headBucket(b -> b.bucket("bucket")); // the connection has counted the PUT by then
    }
  }

  private static List<String> scrapeAll() throws Exception {
    List<String> samples = new ArrayList<>();
    for (int process = 0; process <= S3; process++) {
      Path text = Files.writeString(dir.resolve("metrics"), get(process, "/metrics").body());
      run(
          "sh",
          "-c",
          "\"$0\" check metrics < \"$1\"",
          Browser.program("promtool"),
          text.toString());
      samples.addAll(Files.readAllLines(text));
    }
    return samples;
  }

  private static Set<String> unknownMetrics(Path file, List<String> samples) throws IOException {
    Set<String> names =
        Pattern.compile("\\b(ashlar|process)_[a-z0-9_]+")
            .matcher(Files.readString(file))
            .results()
            .map(match -> match.group())
            .collect(Collectors.toCollection(TreeSet::new));
    assertFalse(names.isEmpty());
    samples.forEach(line -> names.remove(line.replace("# TYPE ", "").replaceFirst("[{ ].*", "")));
    names.remove("ashlar_health_reasons"); // checked below, once there is a reason
    names.remove("ashlar_certificate_expiry_timestamp_seconds"); // checked by SecureConsoleTest
    return names;
  }

  @Test
  @Tag("slow")
  void openPageShowsKilledServer() throws Exception {
    open("overview");
    browser.awaitText(".notice", "The cluster is healthy");
    cluster.kill("server-2");
    browser.awaitText("[data-host=server-2] .disk", "down");
    browser.awaitText(".reasons", "Server server-2");
    browser.awaitText(".alarm.error", "No further disk");
    assertEquals(1, browser.count(".reasons > li"));
    browser.enter(".reasons summary", "");
    browser.awaitText(".reasons details", "As a result");
    assertEveryPageFits();
    open("volumes");
    browser.awaitText("tbody", "tolerates no further loss");
    open("overview");
    browser.awaitText("[data-host=server-2] .disk", "down");
    assertEquals(2, browser.count(".disk[data-state=up]"));
    String metrics =
        get(0, "/metrics").body() + get(1, "/metrics").body() + get(2, "/metrics").body();
    assertTrue(metrics.contains("ashlar_health_reasons{code=\"SERVER_DOWN\",level=\"WARN\"} 1.0"));
    assertTrue(metrics.contains("ashlar_server_up{server=\"server-2\"} 0.0"));
  }

  @Test
  @Tag("slow")
  void lastMasterExplainsTheLostQuorum() throws Exception {
    open("overview");
    IntStream.range(0, MASTERS)
        .filter(i -> i != follower)
        .forEach(i -> cluster.kill("master-" + (i + 1)));
    assertEquals("http://" + address(follower) + "/\n", cluster.run("console").mustSucceed().out());
    browser.awaitText(".reasons", "Only 1 of 3 masters");
    for (int process : List.of(follower, MASTERS)) {
      awaitReadiness(process, 503);
      assertEquals(200, get(process, "/healthz").statusCode());
    }
    open("files");
    browser.awaitText(".notice", "may be out of date");
    browser.awaitText("tbody", MARKUP);
    cluster.kill("master-" + (follower + 1));
    browser.awaitText("#connection", "does not answer");
  }

  @Test
  void overviewDoesNotJudgeChunksThatAreUnexamined() throws Exception {
    open("overview");
    browser.awaitText(".tiles", "Redundancy");
    String text =
        browser.evaluate(
            """
            (async () => {
              const overview = await import('./views/overview.js');
              const status = await (await fetch('api/status')).json();
              status.cluster.redundancy = { chunks: 9, whole: 2, degraded: 0, away: 0, lost: 0, missingBlocks: 7 };
              status.cluster.rebuild.pendingBytes = 0;
              return overview.render({ status }).map(node => node.textContent).join(' ');
            })()\
            """);
    assertTrue(text.contains("9 chunks, 7 not examined yet"), text);
    assertTrue(text.contains("not known until all chunks are examined"), text);
  }
}
