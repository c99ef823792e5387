package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Terminal;
import dev.ashlar.host.server.ChunkServerCommand;
import dev.ashlar.host.server.MasterCommand;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.cli.Option;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the parsing of hand-written configuration files with --check-config. In the test data, | is
 * a line break.
 */
class ConfigFileTest {
  private static final String SERVER = "name=s|listen=127.0.0.1|masters=m1:7420|disk=/d/0|";
  private static final String MASTER = "name=m|client=127.0.0.1|raft=127.0.0.1|";

  @TempDir Path dir;

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '^',
      textBlock =
          """
          disk=/d/a|disk=/d/b                  => disk=/d/0|disk=/d/a|disk=/d/b
          disk=/d/a, \\|  /d/b,                => disk=/d/a|disk=/d/b
          masters=m2 m3:9                      => masters=m1:7420|masters=m2:7420|masters=m3:9
          masters="[::1], m3"                  => masters='[::1]:7420'|masters=m3:7420
          masters=m2\\:9                       => masters=m2:9
          disk=/d/a # ssd, it's new            => disk=/d/a|domain=s
          domain=rack1 # top                   => domain=rack1
          domain=rack#1                        => domain='rack#1'
          domain=                              => domain=s
          DOMAIN: Rack                         => domain=Rack
          disk="/d/a"                          => disk=/d/a
          disk="/d/a b" = 10Gi                 => disk='/d/a b=10g'
          disk=/d/a = 1g                       => disk=/d/a=1g
          disk='/d/it''s $a, # b'              => disk='/d/it''s $a, # b'
          disk=~/a,$HOME/b,${HOME}/c           => disk=/home/u/a|disk=/home/u/b|disk=/home/u/c
          disk=/disk{1...2}=1t                 => disk=/disk1=1t|disk=/disk2=1t
          disk=/disk{09..10}                   => disk=/disk09|disk=/disk10
          SCRUB_PERIOD=2w                      => scrub-period=14d
          disk-hang=1h30m                      => disk-hang=90m
          disk-hang 10min                      => disk-hang=10m
          """)
  void acceptsCommonSpellings(String written, String expected) throws IOException {
    String effective = check(0, "chunk-server", SERVER + written);
    assertTrue(effective.contains("|" + expected + "|"), effective);
    assertEquals(effective, check(0, "chunk-server", effective));
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '^',
      textBlock =
          """
          disk=/d/e=1,5g       => has a comma
          disk=/d/e=500        => give a unit
          disk=/a;/b           => ambiguous
          disk=/a /b           => several paths
          disk=/d/a,b          => ambiguous
          disk=/d/a 1g         => DIR=SIZE
          disk=/d/*            => not expanded
          disk=$NOWHERE/a      => NOWHERE is not set
          disk=~bob/a          => full path
          disk="/d/a           => closing quote
          disk=C:\\data        => backslash
          disk=/d/0            => twice
          disk=/d{1..9999}     => at most 1024
          domain=r1 // top     => ambiguous
          name=other           => conflicts
          masters=http://m2    => HOST:PORT
          heartbeat=5          => not a duration
          disks=/a             => unknown key
          """)
  void refusesAmbiguityWithFileLineAndCause(String written, String cause) throws IOException {
    String error = check(2, "chunk-server", SERVER + written);
    assertTrue(error.contains("test.conf:5: ") && error.contains(cause), error);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE", "ISO-8859-1"})
  void readsOnlyUtf8(Charset encoding) throws IOException {
    String text = ("# Büro|" + SERVER).replace("|", "\r\n");
    String clean = check(0, "chunk-server", SERVER);
    for (String mark : List.of("", "\uFEFF")) {
      byte[] content = (mark + text).getBytes(encoding);
      if (encoding.name().equals("UTF-8")) {
        assertEquals(clean, check(0, "chunk-server", content));
      } else {
        assertTrue(check(2, "chunk-server", content).contains("save it with the encoding UTF-8"));
      }
    }
  }

  @Test
  void repeatedMasterKeysAccumulateAndNothingIsCreated() throws IOException {
    String effective =
        check(
            0,
            "master",
            MASTER
                + "dir="
                + dir
                + "/m|log="
                + dir
                + "/l|pid-file="
                + dir
                + "/p|peers=a = h1 / h1|peers=b=h2:1/h2:2|join=True|no-read-lease=yes");
    assertTrue(
        effective.contains("join=true|peers=a=h1:7425/h1:7420|peers=b=h2:1/h2:2"), effective);
    assertTrue(effective.contains("no-read-lease=true"), effective);
    assertArrayEquals(new String[] {"test.conf"}, dir.toFile().list());
  }

  @Test
  void helpStatesTheRealDefaults() throws IOException {
    assertDefaults(new MasterCommand(), check(0, "master", MASTER + "dir=/m"));
    assertDefaults(new ChunkServerCommand(), check(0, "chunk-server", SERVER));
  }

  private static void assertDefaults(CliCommand command, String effective) {
    for (Option option : command.options().getOptions()) {
      Matcher stated = Pattern.compile("\\(default ([\\w-]+)\\)").matcher(option.getDescription());
      if (stated.find()) {
        // A configuration file keeps the spelling that all releases read.
        String value =
            stated
                .group(1)
                .replaceFirst("(?<=\\d)(min|MiB)$", "m")
                .replaceFirst("(?<=\\d)GiB$", "g");
        assertTrue(
            effective.contains("|" + option.getLongOpt() + "=" + value + "|"),
            option + " in " + effective);
      }
    }
  }

  private String check(int exitCode, String command, String lines) throws IOException {
    return check(exitCode, command, lines.replace('|', '\n').getBytes(StandardCharsets.UTF_8));
  }

  private String check(int exitCode, String command, byte[] content) throws IOException {
    Path file = Files.write(dir.resolve("test.conf"), content);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream text = new PrintStream(bytes, true, StandardCharsets.UTF_8);
    Terminal terminal =
        new Terminal(
            InputStream.nullInputStream(),
            text,
            Channels.newChannel(bytes),
            text,
            false,
            false,
            Map.of("HOME", "/home/u"));
    int exit =
        Commands.program(terminal).run(command, "--config", file.toString(), "--check-config");
    String output = bytes.toString(StandardCharsets.UTF_8).replace('\n', '|');
    assertEquals(exitCode, exit, output);
    return output;
  }
}
