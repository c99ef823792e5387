package dev.ashlar.host.setup.doctor;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.Paths;
import dev.ashlar.host.setup.doctor.HostChecks.Finding;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Masters;
import dev.ashlar.host.setup.machine.Safeguards;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Tells what a cluster still lacks for production, for {@code ashlar doctor}. A cluster works
 * without these things, so the findings are advice and do not change the exit code.
 */
public final class ProductionAdvice {
  private static final Pattern GATEWAY_OPTIONS =
      Pattern.compile("(?m)^\\h*ASHLAR_S3_OPTIONS=([\"']?)(.*)\\1\\h*$");
  private static final Pattern ROOT =
      Pattern.compile("(?:^|\\h)--root[=\\h]+(?:([\"'])(/.*?)\\1|(/\\S*))");

  private ProductionAdvice() {}

  static List<Finding> about(Safeguards cluster) {
    return Stream.concat(
            precautions(cluster).stream(),
            cluster.openBuckets().stream().map(ProductionAdvice::aboutOpenBucket))
        .toList();
  }

  /** The root of this host's gateway service, if it has one, whether or not the service runs. */
  static List<String> configuredRoots(Path etc) {
    String text;
    try {
      text = Files.readString(etc.resolve("environment"));
    } catch (IOException e) {
      return List.of(); // advice must never fail a check
    }
    return GATEWAY_OPTIONS
        .matcher(text.replace("\\\n", "").replace("\\\"", "\""))
        .results()
        .flatMap(line -> ROOT.matcher(line.group(2)).results())
        .map(root -> Paths.normalize(root.group(root.group(2) == null ? 3 : 2)))
        .toList();
  }

  private static Finding aboutOpenBucket(String path) {
    String root = Paths.parent(path);
    String name = Paths.name(path);
    return finding(
        "open bucket",
        false,
        "Other users of the cluster can read the bucket " + path + " as files, without an S3 key",
        "ashlar s3 bucket close "
            + (root.equals(ObjectStore.DEFAULT_ROOT)
                ? ""
                : "--root " + ShellWords.quote(root) + " ")
            + (name.startsWith("-") ? "-- " : "")
            + ShellWords.quote(name));
  }

  private static List<Finding> precautions(Safeguards cluster) {
    return List.of(
        finding(
            "notifications",
            cluster.notifications(),
            "Nobody is told when a disk or a host fails",
            "Run 'ashlar notify add --mail ADDRESS', or 'ashlar notify add --webhook URL' for a chat or push service"),
        finding(
            "outside monitor",
            cluster.ping(),
            "Without a ping or another outside monitor, nobody is told when all hosts are off",
            "Run 'ashlar notify add --ping URL' with the URL of a monitor, such as healthchecks.io or Uptime Kuma"),
        finding(
            "snapshot schedules",
            cluster.snapshotSchedule(),
            "No schedule takes snapshots, so deleted or overwritten data cannot be restored",
            "Run 'ashlar snapshot schedule DIR --retain 24h,30d,12mo', or 'ashlar volume schedule NAME --retain 24h,30d,12mo'"),
        finding(
            "second site",
            cluster.secondSite(),
            "No data is replicated to another cluster, so a fire or a theft would destroy every copy",
            "Set up a second cluster, and run 'ssh HOST ashlar invite NAME --replication | ashlar replication add site DIR --volumes' with one of its hosts"));
  }

  /**
   * For a host without a configuration, whose commands find their cluster through the environment.
   * Such a host may also be about to create or join that cluster, so no finding is a problem.
   *
   * @param deadline how long each request waits for the cluster
   */
  public static List<Finding> aboutClusterOfEnvironment(
      Host host, Terminal terminal, Duration deadline) {
    String cluster = terminal.variable(ClusterOptions.CLUSTER_VARIABLE);
    if (cluster == null) {
      return List.of();
    }
    String check = "the cluster in " + ClusterOptions.CLUSTER_VARIABLE;
    String credentials = terminal.variable(Credentials.VARIABLE);
    try (Masters masters =
        host.machine.connect(
            new HostDefaults(
                ClientConfig.of(cluster).masters(),
                credentials == null ? null : Path.of(credentials)),
            deadline)) {
      HealthReport health = masters.health();
      List<Finding> findings = new ArrayList<>();
      findings.add(
          finding(
              check,
              health.reasons().isEmpty(),
              "Its health is " + health.verdict(),
              "Run 'ashlar health'"));
      masters
          .safeguards(configuredRoots(host.etc))
          .ifPresent(safeguards -> findings.addAll(about(safeguards)));
      return findings;
    } catch (IOException | IllegalArgumentException e) {
      return List.of(
          finding(
              check,
              false,
              "It could not be checked: " + Program.explain(e),
              "Start the cluster, or correct %s and %s"
                  .formatted(ClusterOptions.CLUSTER_VARIABLE, Credentials.VARIABLE)));
    }
  }

  /** For a host with a chunk server. Health reports a drive whose data cannot be read. */
  static Finding aboutSmart(Host host) {
    return finding(
        "SMART",
        Stream.of("/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin", "/sbin")
            .anyMatch(directory -> Files.exists(host.path(directory + "/smartctl"))),
        "smartctl is not installed on this host, so its drives fail without a warning",
        "Run 'apt install smartmontools', or install that package in your system's way");
  }

  private static Finding finding(String check, boolean present, String advice, String remedy) {
    return present ? Finding.passed(check) : new Finding(check, true, "", remedy, advice);
  }
}
