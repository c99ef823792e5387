package dev.ashlar.cli.internal.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.remote.HostDefaults;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The syntax of client.conf, as commands read it. In the test data, | is a line break. */
class ClientFileTest {
  @TempDir Path home;
  private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '^',
      textBlock =
          """
          cluster=a:1,b:2                    => a:1,b:2        => 0
          cluster : a\\:1, \\|  [::1]:2,     => a:1,[::1]:2    => 0
          cluster a:1|; a remark             => a:1            => 0
          Cluster="a:1"  # the lab           => a:1            => 0
          cluster=a b                        => a:7420,b:7420  => 0
          cluster=a:1|cluster=b:2            => b:2,a:1        => 0
          [ashlar]|cluster=a:1|credentails=x => a:1            => 2
          cluster=<masters>|cluster=a:1      => a:1            => 1
          cluster=büro:1                     => büro:1         => 1
          """)
  void readsMasters(String written, String masters, int warnings) throws IOException {
    assertEquals(new HostDefaults(List.of(masters.split(",")), null), load(written));
    assertEquals(warnings, warnings());
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '^',
      textBlock =
          """
          credentials=c/admin             => ashlar/c/admin => 0
          credentials="c d" # mine        => ashlar/c d     => 0
          credentials=~/c                 => c              => 0
          CREDENTIALS=$HOME/c             => c              => 0
          credentials=old|credentials=new => ashlar/new     => 1
          credentials=$NOWHERE            => ashlar/$NOWHERE => 1
          """)
  void readsCredentials(String written, String path, int warnings) throws IOException {
    assertEquals(home.resolve(path), load("cluster=a:1|" + written).credentials());
    assertEquals(warnings, warnings());
  }

  @ParameterizedTest
  @ValueSource(strings = {"a # b", "$HOME", "a;b", "~", "'a'", "a[1]"})
  void existingDirectoryKeepsItsLiteralName(String name) throws IOException {
    Path literal = Files.createDirectories(home.resolve("ashlar").resolve(name));
    assertEquals(literal, load("cluster=a:1|credentials=" + name).credentials());
    assertEquals(0, warnings());
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void readsByteOrderMarks(Charset encoding) throws IOException {
    assertEquals("a:1", load("\uFEFFcluster=a:1\r\n".getBytes(encoding)).cluster());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "clustr=a:1", "cluster=", "cluster=a:0", "cluster=a:1|cluster=<b>"})
  void refusesAFileWithoutValidMasters(String written) {
    UncheckedIOException error = assertThrows(UncheckedIOException.class, () -> load(written));
    assertTrue(error.getMessage().contains(HostDefaults.FILE), error.getMessage());
  }

  private long warnings() {
    return errors.toString(StandardCharsets.UTF_8).lines().count();
  }

  private HostDefaults load(String lines) throws IOException {
    return load(lines.replace('|', '\n').getBytes(StandardCharsets.UTF_8));
  }

  /** Reads the file twice, as a command does. */
  private HostDefaults load(byte[] content) throws IOException {
    Files.write(
        Files.createDirectories(home.resolve("ashlar")).resolve(HostDefaults.FILE), content);
    PrintStream err = new PrintStream(errors, true, StandardCharsets.UTF_8);
    Map<String, String> environment =
        Map.of("XDG_CONFIG_HOME", home.toString(), "HOME", home.toString());
    Terminal terminal =
        new Terminal(System.in, err, Channels.newChannel(err), err, false, false, environment);
    HostDefaults first = HostDefaults.load(terminal);
    assertEquals(first, HostDefaults.load(terminal));
    return first;
  }
}
