package dev.ashlar.host.setup.doctor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.host.setup.machine.RemoteMasters;
import dev.ashlar.host.setup.machine.Safeguards;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.internal.process.ClientProcess;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostChecksTest {
  @Test
  void adviceNamesACommandAndIsNoProblem() {
    List<HostChecks.Finding> findings =
        ProductionAdvice.about(new Safeguards(false, true, false, false, List.of()));
    assertTrue(findings.stream().allMatch(finding -> finding.ok() && finding.problem().isEmpty()));
    assertEquals(
        List.of("notifications", "snapshot schedules", "second site"),
        findings.stream()
            .filter(finding -> !finding.advice().isEmpty() && finding.remedy().contains("ashlar "))
            .map(HostChecks.Finding::check)
            .toList());
  }

  private static Inventory.Disk disk(String path, String state) {
    return new Inventory.Disk("", "h1", path, state, "active", 0, 0, 0, "", null);
  }

  @Test
  void pathHasFailedOnlyUntilANewDiskServesIt() {
    List<Inventory.Disk> disks =
        List.of(
            disk("/a", "up"),
            disk("/a", "failed"),
            disk("/b", "failed"),
            disk("/b", "full"),
            disk("/c", "failed"),
            disk("/c", "down"),
            disk("/d", "down"));
    assertEquals(Set.of(Path.of("/c")), HostChecks.failedPaths(disks));
  }

  /** Each of the two reads ends only once the other has begun. */
  @Test
  void disksAreWokenTogether(@TempDir Path dir) throws IOException {
    Path dd =
        Files.writeString(
            dir.resolve("dd"),
            """
            #!/bin/sh
            case $1 in if=first/*) cat pipe >woken ;; *) echo both >pipe ;; esac
            """);
    Files.setPosixFilePermissions(dd, PosixFilePermissions.fromString("rwx------"));
    assertEquals(0, Programs.run(List.of("mkfifo", dir + "/pipe")).exitCode());
    List<String> command =
        new ArrayList<>(
            List.of("env", "--chdir=" + dir, "PATH=" + dir + ":" + System.getenv("PATH")));
    command.addAll(List.of(HostChecks.wakeUp(List.of(Path.of("first"), Path.of("second")))));

    assertEquals(0, Programs.run(command).exitCode());
    assertEquals("both\n", Files.readString(dir.resolve("woken")));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "rw,relatime,errors=remount-ro | 0",
        "rw,relatime,emergency_ro | 1",
        "rw,relatime,shutdown,stripe=4 | 1",
        "rw,relatime,subvol=/shutdown | 0"
      })
  void probeFailsOnAnExt4ThatHasStoppedWriting(String options, int exitCode, @TempDir Path disk)
      throws IOException {
    Path identity = Files.writeString(disk.resolve(DiskDirectory.IDENTITY), "readable");
    Path findmnt =
        Files.writeString(
            disk.resolve("findmnt"),
            """
            #!/bin/sh
            [ "$*" = '--output OPTIONS --target %s' ] && echo OPTIONS && echo %s
            """
                .formatted(identity, options));
    Files.setPosixFilePermissions(findmnt, PosixFilePermissions.fromString("rwx------"));
    List<String> command =
        new ArrayList<>(List.of("env", "PATH=" + disk + ":" + System.getenv("PATH")));
    command.addAll(List.of(HostChecks.diskProbe(disk)));

    Programs.Result result = Programs.run(command);

    assertEquals(exitCode, result.exitCode(), result::errors);
  }

  @Test
  void openBucketsAreSoughtBelowTheRootOfEachGateway() {
    assertEquals(
        Set.of("/buckets", "/look at me"),
        RemoteMasters.bucketRoots(
            List.of(
                new ClientProcess("s3", "h", 1, "", "/look at me/ at 127.0.0.1:9000"),
                new ClientProcess("mount", "h", 2, "", "/home on /mnt at noon"))));
    String advice =
        ProductionAdvice.about(new Safeguards(true, true, true, true, List.of("/look at me/b")))
            .getLast()
            .toString();
    assertTrue(advice.contains("ashlar s3 bucket close --root '/look at me' b"), advice);
  }

  @Test
  void rootOfAStoppedGatewayComesFromTheServiceSettings(@TempDir Path etc) throws IOException {
    assertEquals(List.of(), ProductionAdvice.configuredRoots(etc));
    for (String root : List.of("--root /s3/", "--root=/s3", "--root '/s3'", "\\\n --root /s3")) {
      Files.writeString(
          etc.resolve("environment"),
          "#ASHLAR_S3_OPTIONS=\"--root /old\"\nASHLAR_S3_OPTIONS=\"--listen a:1 " + root + "\"\n");
      assertEquals(List.of("/s3"), ProductionAdvice.configuredRoots(etc));
    }
  }
}
