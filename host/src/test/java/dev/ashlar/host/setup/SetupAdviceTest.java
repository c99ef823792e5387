package dev.ashlar.host.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Terminal;
import dev.ashlar.host.setup.doctor.HostChecks;
import dev.ashlar.host.setup.doctor.ProductionAdvice;
import dev.ashlar.host.setup.machine.Host;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The warnings and the advice that a host gets before it is set up. */
class SetupAdviceTest {
  private FakeMachine machine;

  @BeforeEach
  void createHost(@TempDir Path directory) throws IOException {
    machine = new FakeMachine(Files.createDirectory(directory.toRealPath().resolve("root")));
  }

  @Test
  void initWarnsOfASizeThatExceedsTheFreeSpace() throws Exception {
    machine.runAshlar(
        "init --address 127.0.0.1 --disk /srv/disk=60g --ssd /srv/ssd=101g --dry-run");
    List<String> warnings =
        machine
            .warnings
            .toString(StandardCharsets.UTF_8)
            .lines()
            .filter(line -> line.contains("has only 100 GiB free"))
            .toList();
    assertEquals(1, warnings.size(), warnings::toString);
    assertTrue(warnings.getFirst().contains("/srv/ssd may take 101 GiB"), warnings::toString);
  }

  @Test
  void doctorAdvisesOnAClusterThatOnlyTheEnvironmentNames() throws Exception {
    machine.addHost("h2");
    machine.facts.putAll(Map.of("member h2-0000", "h2", "policy", "mirror-2"));
    List<HostChecks.Finding> findings = doctor(FakeCluster.address("h2", Host.MASTER_PORT));
    assertEquals(
        List.of("notifications", "outside monitor", "snapshot schedules", "second site"),
        advised(findings));

    List<HostChecks.Finding> unreachable = doctor(FakeCluster.address("h3", Host.MASTER_PORT));
    assertEquals(List.of("the cluster in ASHLAR_CLUSTER"), advised(unreachable));
    assertTrue(unreachable.getLast().ok(), "a host may be prepared before its cluster runs");
  }

  private List<HostChecks.Finding> doctor(String cluster) {
    Terminal own = machine.terminal;
    Map<String, String> environment = Map.of("ASHLAR_CLUSTER", cluster);
    return ProductionAdvice.aboutClusterOfEnvironment(
        machine.host,
        new Terminal(own.in(), own.out(), own.bytes(), own.err(), false, false, environment),
        Duration.ZERO);
  }

  private static List<String> advised(List<HostChecks.Finding> findings) {
    return findings.stream()
        .filter(finding -> !finding.advice().isEmpty())
        .map(HostChecks.Finding::check)
        .toList();
  }
}
