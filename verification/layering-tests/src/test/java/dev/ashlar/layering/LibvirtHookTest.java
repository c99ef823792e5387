package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the hook with a stand-in for the program, which records its arguments and one variable. */
final class LibvirtHookTest {
  @TempDir Path dir;

  @BeforeEach
  void install() throws IOException {
    Files.writeString(
        dir.resolve("hook"),
        Files.readString(Path.of("../../deploy/libvirt/hook"))
            .replace("/etc/ashlar", dir.toString())
            .replace("/run/ashlar-libvirt", dir + "/links"));
    Files.writeString(
        dir.resolve("ashlar"),
        "#!/bin/sh\nprintf '%s\\n' \"$@\" >arguments\nprintf %s \"$ASHLAR_VALUE\" >value\n");
    assertTrue(dir.resolve("ashlar").toFile().setExecutable(true));
  }

  private void start(String device, String environment) throws Exception {
    Files.writeString(dir.resolve("environment"), environment);
    Files.writeString(
        dir.resolve("guest"), "<disk type='block'>\n<source dev='" + device + "'/>\n</disk>\n");
    ProcessBuilder hook =
        new ProcessBuilder("bash", "hook", "guest", "prepare", "begin", "-")
            .directory(dir.toFile())
            .redirectInput(dir.resolve("guest").toFile())
            .redirectErrorStream(true)
            .redirectOutput(dir.resolve("output").toFile());
    hook.environment().put("PATH", dir + ":" + System.getenv("PATH"));
    Process process = hook.start();
    assertTrue(process.waitFor(1, TimeUnit.MINUTES));
    assertEquals("", Files.readString(dir.resolve("output")));
    assertEquals(0, process.exitValue());
  }

  static Stream<Arguments> files() {
    return Stream.of(
        Arguments.of("ASHLAR_VALUE=--listen 0.0.0.0:7480\n", "--listen 0.0.0.0:7480"),
        Arguments.of("  ASHLAR_VALUE = a  b \t\r\n", "a  b"),
        Arguments.of("ASHLAR_VALUE=$(echo) `echo` $HOME; * #", "$(echo) `echo` $HOME; * #"),
        Arguments.of("ASHLAR_VALUE=it's \"so\"\n", "it's \"so\""),
        Arguments.of("ASHLAR_VALUE=a\\\n b\\\\\\ \n", "a b\\ "),
        Arguments.of("ASHLAR_VALUE='a\\\n\"b' \"c\"\n", "a\\\n\"bc"),
        Arguments.of("ASHLAR_VALUE=\"\\\" \\$ \\n \\\nb\"\n", "\" $ \\n b"),
        Arguments.of("ASHLAR_VALUE=a\n#ASHLAR_VALUE=b\n; it's off\nno value\n1 2=3\n-i=\n", "a"),
        Arguments.of("ASHLAR_VALUE=a\nASHLAR_VALUE=b\nlinks=/\noperation=none\n", "b"));
  }

  @ParameterizedTest
  @MethodSource("files")
  void environmentIsReadAsSystemdReadsIt(String file, String value) throws Exception {
    start(dir + "/links/vm1", file);

    assertEquals(value, Files.readString(dir.resolve("value")));
  }

  @Test
  void optionsAreSplitAsInAUnit() throws Exception {
    start(dir + "/links/vm1", "ASHLAR_MAP_OPTIONS=--credentials '/my keys' --io-timeout 2h\n");

    assertEquals(
        List.of(
            "volume",
            "map",
            "vm1",
            "--movable",
            "--link",
            dir + "/links/vm1",
            "--credentials",
            "/my keys",
            "--io-timeout",
            "2h"),
        Files.readAllLines(dir.resolve("arguments")));
  }

  @Test
  void guestWithoutVolumesStartsWhateverTheEnvironmentHolds() throws Exception {
    start("/dev/sdb", "ASHLAR_MAP_OPTIONS=it's (broken\n");

    assertFalse(Files.exists(dir.resolve("arguments")));
  }
}
