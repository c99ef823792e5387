package dev.ashlar.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FakeRemote;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Round-trips unusual trees and changing sources through put and get. A shell creates the files
 * that the JDK cannot.
 */
class TreeRoundTripTest {
  @TempDir Path dir;
  private final FakeRemote remote = new FakeRemote();
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final TestTerminal terminal = TestTerminal.create();
  private final Progress progress = Progress.start("test", terminal.terminal());

  private String sh(String script) throws IOException {
    Process shell =
        new ProcessBuilder("bash", "-ec", script)
            .directory(dir.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(shell.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, shell.onExit().join().exitValue(), output);
    return output;
  }

  private void put(String source) throws IOException {
    new Put(remote, new Tasks(4, errors::add), 2, progress, StageOptions.DEFAULT)
        .copy(List.of(dir.resolve(source).toString()), Destination.of(remote, "/", false), true);
  }

  private void get(String source) throws IOException {
    Path out = Files.createDirectories(dir.resolve("out"));
    try (Get get = new Get(remote, new Tasks(4, errors::add), progress)) {
      get.copy(List.of(source), LocalDestination.of(out.toString()), true);
    }
  }

  @Test
  void preservesLinkTargetsTimesAndNames() throws IOException {
    sh(
        """
        mkdir -p t/sub; cd t
        touch -d '1965-03-04 05:06:07.5' old sub; touch -d @0 epoch
        touch $'caf\\xef\\xbf\\xbd' $'a\\nb' ' ' '%EF%BF%BD' $'\\xf0\\x9f\\x98\\x80' $(printf %0255d 0)
        ln -s sub/ a; ln -s //x//./y/ b; ln -s $'\\xef\\xbf\\xbd//' c; ln -s old d
        touch -h -d 2001-01-01 a d; touch -h -d @-0.25 b
        """);
    put("t");
    get("/t");
    String describe = "find t -printf '%p %y %m %T@ %l\\n' | sort";
    assertEquals(List.of(), errors);
    assertEquals(sh(describe), sh("cd out; " + describe));
    assertEquals("", terminal.err());
  }

  @Test
  void invalidUtf8NameDoesNotCollideWithTheReplacementCharacter() throws IOException {
    sh("mkdir t; printf bad > t/$'\\xff'; printf good > t/$'\\xef\\xbf\\xbd'");
    put("t");
    get("/t");
    assertEquals(List.of(), errors);
    assertEquals("good", remote.text("/t/\uFFFD"));
    assertEquals("badgood", sh("cat out/t/$'\\xff' out/t/$'\\xef\\xbf\\xbd'"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"1601-01-01T00:00:00Z", "2300-01-01T00:00:00Z"})
  void reportsATimeThatTheClusterCannotStore(String time) {
    long stored = LocalAttributes.modifiedNs(dir, FileTime.from(Instant.parse(time)), progress);
    assertEquals(Long.MAX_VALUE, Math.abs(stored));
    assertTrue(terminal.err().contains(time + " is out of range"), terminal::err);
  }

  @Test
  void warnsExactlyIfTheLocalFileSystemClampsATime() throws IOException {
    long ns = -8_000_000_000_000_000_000L;
    remote.setattr(remote.mkdir(Attr.ROOT, "t", 0755).inode(), AttrChange.NONE.modifiedNs(ns));
    get("/t");
    boolean clamped =
        Files.getLastModifiedTime(dir.resolve("out/t")).to(TimeUnit.NANOSECONDS) != ns;
    assertEquals(clamped, terminal.err().contains("out of range"));
  }

  @Test
  void secondGetWritesIntoReadOnlyDirectories() throws IOException {
    sh("mkdir -p t/sub; echo 1 > t/sub/f; chmod 555 t t/sub");
    put("t");
    get("/t");
    // Root can write anywhere, so the mode itself is checked.
    remote.beforeReading(() -> assertEquals(0755, LocalAttributes.mode(dir.resolve("out/t/sub"))));
    get("/t");
    assertEquals(List.of(), errors);
    assertEquals("555\n555\n", sh("stat -c %a out/t out/t/sub; chmod -R u+w ."));
  }

  @Test
  void pathsBeyondTheLimitAreRefusedOnce() throws IOException {
    try {
      sh("p=$(printf '%0199d/' 0{,,,,,,,,,,}); mkdir -p t/$p$p t/$p/e/$p; printf x > t/$p/f");
      put("t");
      assertEquals(1, errors.size());
      long directory = remote.resolve("/t", false).attr().inode();
      for (int i = 0; i < 30; i++) {
        remote.mkdir(directory, "a".repeat(200), 0755);
        directory = remote.mkdir(directory, "b".repeat(200), 0755).inode();
      }
      get("/t");
      assertEquals(2, errors.size());
      errors.forEach(e -> assertTrue(e.contains("limited to 4095 bytes") && e.length() < 300, e));
      assertEquals(
          "x", Files.readString(dir.resolve("out/t/" + ("0".repeat(199) + "/").repeat(11) + "f")));
    } finally {
      sh("rm -rf t out");
    }
  }

  /** Stores a good copy, and then puts a sparse file over it while a script changes the source. */
  private String putDuring(String change) throws IOException {
    sh("printf good > f");
    put("f");
    String original =
        sh("seq 20000 > f; truncate -s 500K f; seq 100 >> f; touch -d 2020-01-01 f; cat f");
    remote.duringWrite(
        () -> sh("poke() { printf X | dd of=f bs=1 seek=$1 conv=notrunc; }; " + change));
    put("f");
    return original;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        ": > f",
        "truncate -s 300K f",
        "truncate -s -1 f",
        "poke 5",
        "poke 50000",
        "poke 5; touch -d 2020-01-01 f",
        "seq 7 200000 > f",
        "poke 300000; echo more >> f",
        "poke 5; mv f g"
      })
  void aChangedSourceDoesNotReplaceTheGoodCopy(String change) throws IOException {
    putDuring(change);
    assertTrue("good".equals(remote.text("/f")));
    assertEquals(1, errors.size());
    assertTrue(errors.getFirst().contains("while it was being read"), errors::toString);
  }

  @ParameterizedTest
  @ValueSource(strings = {"echo more >> f", "chmod 600 f", "mv f g; echo new > f", "rm f"})
  void anIntactSourceIsStoredAndGrowthIsReported(String change) throws IOException {
    assertTrue(putDuring(change).equals(remote.text("/f")), errors::toString);
    assertEquals(List.of(), errors);
    assertEquals(change.contains(">>"), terminal.err().contains("grew"), terminal::err);
  }

  @Test
  void readsVirtualFilesThatReportNoSize() throws IOException {
    put("/proc/version");
    assertEquals(sh("cat /proc/version"), remote.text("/version"));
    assertEquals("", terminal.err());
  }
}
