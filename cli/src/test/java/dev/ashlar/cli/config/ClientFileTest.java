package dev.ashlar.cli.config;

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
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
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
          cluster=a:1,b:2                => a:1,b:2
          cluster : a\\:1, \\|  [::1]:2, => a:1,[::1]:2
          cluster a:1|; a remark         => a:1
          Cluster="a:1"  # the lab       => a:1
          cluster=a b                    => a:7420,b:7420
          cluster=a:1|cluster=b:2        => b:2,a:1
          """)
  void readsMasters(String written, String masters) throws IOException {
    assertEquals(List.of(masters.split(",")), load(written).masters());
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '^',
      textBlock =
          """
          credentials=c/admin      => ashlar/c/admin
          credentials="c d" # mine => ashlar/c d
          credentials=~/c          => c
          CREDENTIALS=$HOME/c      => c
          """)
  void readsCredentials(String written, String path) throws IOException {
    assertEquals(home.resolve(path), load("cluster=a:1|" + written).credentials());
  }

  @Test
  void readsWhatWindowsEditorsSave() throws IOException {
    assertEquals("a:1", load("\uFEFFcluster=a:1\r|").cluster());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "cluster=",
        "cluster=a:0",
        "cluster=<b>|cluster=a:1",
        "cluster=a:1|credentails=x",
        "cluster=a:1|credentials=$NOWHERE",
        "cluster=a:1|credentials=old|credentials=new"
      })
  void refusesAFaultyFile(String written) {
    UncheckedIOException error = assertThrows(UncheckedIOException.class, () -> load(written));
    assertTrue(error.getMessage().contains(HostDefaults.FILE), error.getMessage());
  }

  private HostDefaults load(String lines) throws IOException {
    return load(lines.replace('|', '\n').getBytes(StandardCharsets.UTF_8));
  }

  private HostDefaults load(byte[] content) throws IOException {
    Files.write(
        Files.createDirectories(home.resolve("ashlar")).resolve(HostDefaults.FILE), content);
    PrintStream err = new PrintStream(errors, true, StandardCharsets.UTF_8);
    Map<String, String> environment =
        Map.of("XDG_CONFIG_HOME", home.toString(), "HOME", home.toString());
    Terminal terminal =
        new Terminal(System.in, err, Channels.newChannel(err), err, false, false, environment);
    return HostDefaults.load(terminal);
  }
}
