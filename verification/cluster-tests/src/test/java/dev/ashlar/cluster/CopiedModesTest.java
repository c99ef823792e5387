package dev.ashlar.cluster;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.cli.posix.PathCalls;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.files.AshlarFiles;
import dev.ashlar.files.FileOption;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** No copy is open to more users than its source, the file that it replaces, or the umask allow. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class CopiedModesTest {
  /** user::rw-, user:7:rw-, group::---, mask::rw-, other::---. The mode shows 0660. */
  private static final byte[] ONE_FRIEND =
      new Acl(
              List.of(
                  new Acl.Entry(1, 6, -1),
                  new Acl.Entry(2, 6, 7),
                  new Acl.Entry(4, 0, -1),
                  new Acl.Entry(16, 6, -1),
                  new Acl.Entry(32, 0, -1)))
          .toBytes();

  private static LocalCluster cluster;
  private static AshlarFileSystem fs;
  private static AshlarFiles files;
  private static int tests;

  private final String top = "/modes-" + ++tests;
  @TempDir Path dir;

  @BeforeAll
  static void start(LocalCluster shared) throws IOException {
    cluster = shared;
    fs = shared.connect();
    files = AshlarFiles.connect(shared.address());
  }

  @AfterAll
  static void stop() throws IOException {
    try (var _ = fs) {
      files.close();
    }
  }

  @BeforeEach
  void createTop() throws IOException {
    fs.mkdirs(top, 0755);
  }

  private Attr attr(String path) throws IOException {
    return fs.resolve(top + path).attr();
  }

  private void assertMode(int mode, String path) throws IOException {
    assertEquals(Integer.toOctalString(mode), Integer.toOctalString(attr(path).mode()), path);
  }

  private static void assertMode(int mode, Path path) throws IOException {
    assertEquals(
        Integer.toOctalString(mode),
        Integer.toOctalString((int) Files.getAttribute(path, "unix:mode") & 07777),
        path.toString());
  }

  private long file(String path, int mode) throws IOException {
    files.create(top + path, new byte[] {1}, FileOption.mode(mode));
    return attr(path).inode();
  }

  private Path local(String name, int mode) throws IOException {
    return Files.setAttribute(Files.writeString(dir.resolve(name), "x"), "unix:mode", mode);
  }

  /**
   * Runs a command in this JVM. $T is the test's directory in the cluster, and $L the local one.
   */
  private byte[] run(String line, byte... input) {
    String[] words = line.replace("$T", top).replace("$L", dir.toString()).split(" ", -1);
    CommandRun run = CommandRun.of(Map.of("ASHLAR_CLUSTER", cluster.address()), input, words);
    assertEquals(0, run.exit(), run.err());
    return run.out();
  }

  /** Runs a line of commands as processes, which can have a umask of their own. */
  private void shell(String line) throws IOException {
    Shell.run(
            Duration.ofMinutes(2),
            List.of(
                "env",
                "-C",
                dir.toString(),
                "ASHLAR_CLUSTER=" + cluster.address(),
                "T=" + top,
                "A=" + JavaProcess.writeScript(dir.resolve("ashlar")),
                "bash",
                "-ec",
                line))
        .mustSucceed();
  }

  @Test
  void commandsApplyTheUmask() throws IOException {
    local("open", 0666);
    file("/open", 0666);
    shell(
        "umask 027; $A mkdir -p $T/a/b; echo x | $A put - $T/piped; $A put open $T/put;"
            + " $A cp $T/open $T/cp");
    assertMode(0750, "/a");
    assertMode(0750, "/a/b");
    for (String name : List.of("/piped", "/put", "/cp")) {
      assertMode(0640, name);
    }
  }

  @Test
  void cpKeepsTheAccessOfTheFileThatItReplaces() throws IOException {
    fs.setxattr(file("/source", 0644), Acl.ACCESS, ONE_FRIEND, false, false);
    fs.setattr(file("/private", 0600), AttrChange.NONE.uid(5).gid(6));
    cluster.run("cp", top + "/source", top + "/private").mustSucceed();
    assertMode(0600, "/private");
    assertEquals(List.of(5, 6), List.of(attr("/private").uid(), attr("/private").gid()));
    assertEquals(List.of(), fs.listxattrs(attr("/private").inode()));

    cluster.run("cp", top + "/private", top + "/source").mustSucceed();
    assertArrayEquals(ONE_FRIEND, fs.getxattr(attr("/source").inode(), Acl.ACCESS));
  }

  @Test
  void treesDoNotOpenExistingDirectories() throws IOException {
    fs.mkdirs(top + "/from/d", 0755);
    for (String target : List.of("/cp/d", "/put/d")) {
      fs.mkdirs(top + target, 0700);
    }
    Path source = Files.createDirectories(dir.resolve("from/d"));
    Files.setAttribute(source, "unix:mode", 0755);
    Path target = Files.createDirectories(dir.resolve("get/d"));
    Files.setAttribute(target, "unix:mode", 0700);
    run("cp -r $T/from/d $T/cp");
    run("put -r $L/from/d $T/put");
    run("get -r $T/from/d $L/get");
    assertMode(0700, "/cp/d");
    assertMode(0700, "/put/d");
    assertMode(0700, target);
  }

  @Test
  void copyWithoutTheAclDoesNotGiveItsMaskToTheGroup() throws IOException {
    fs.setxattr(file("/shared", 0600), Acl.ACCESS, ONE_FRIEND, false, false);
    boolean hasAcls = PathCalls.changeXattr(local("shared", 0600), Acl.ACCESS, ONE_FRIEND);
    local("program", 04755);
    run("get -r $T/shared $L/got");
    run("put -r $L/shared $L/program $T/.");
    run("put $L/shared $T/put");
    assertMode(0600, dir.resolve("got"));
    assertMode(0755, "/program");
    if (hasAcls) {
      assertMode(0600, "/put");
    }
    Files.copy(files.path(top + "/shared"), files.path(top + "/nio"));
    assertMode(0600, "/nio");
  }

  @Test
  void libraryKeepsPrivateFilesPrivate() throws IOException {
    Files.copy(local("secret", 0600), files.path(top + "/foreign"));
    assertMode(0600, "/foreign");
    files.create(top + "/foreign", new byte[] {2}, FileOption.REPLACE);
    assertMode(0600, "/foreign");
    file("/open", 0644);
    Files.copy(files.path(top + "/open"), files.path(top + "/foreign"), REPLACE_EXISTING);
    assertMode(0600, "/foreign");
  }

  @Test
  void parentsOfAReplicaFollowTheSource() throws IOException {
    fs.mkdirs(top + "/home/alice/projects", 0755);
    fs.setattr(attr("/home/alice").inode(), AttrChange.NONE.uid(5).gid(6).mode(0710));
    run(
        "replicate $T/home/alice/projects --to "
            + cluster.address()
            + " --as $T/site/alice/projects");
    run("snapshot create $T/home/alice/projects@s");
    run("receive $T/stream/projects", run("send $T/home/alice/projects@s"));
    assertMode(0755, "/site");
    assertMode(0710, "/site/alice");
    assertEquals(5, attr("/site/alice").uid());
    assertMode(0755, "/site/alice/projects");
    assertMode(0700, "/stream");
    assertMode(0755, "/stream/projects");
  }
}
