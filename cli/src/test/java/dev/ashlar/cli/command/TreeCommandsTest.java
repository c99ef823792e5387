package dev.ashlar.cli.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.cli.files.DuCommand;
import dev.ashlar.cli.files.LsCommand;
import dev.ashlar.cli.files.RmCommand;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FakeRemote;
import dev.ashlar.cli.transfer.Copy;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests ls, du, cp and rm on an in-memory tree. */
class TreeCommandsTest {
  private final FakeRemote remote = new FakeRemote();
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final Tasks tasks = new Tasks(4, errors::add);
  private final Progress progress = Progress.start("test", TestTerminal.create().terminal());
  private long top;

  @BeforeEach
  void createTree() throws IOException {
    top = remote.mkdir(Attr.ROOT, "t", 0755).inode();
    file(remote.mkdir(top, "d", 0750).inode(), "g", "12345");
    file(top, "f", "abc");
    remote.symlink(top, "l", "f");
    remote.symlink(Attr.ROOT, "inside", "t/d");
  }

  private void file(long parent, String name, String text) throws IOException {
    try (FileWriter writer = remote.stage(parent, name, StageOptions.DEFAULT.withModified(-1))) {
      writer.write(UTF_8.encode(text));
      writer.commit();
    }
  }

  private String run(CliCommand command, int exitCode, String... arguments) throws Exception {
    TestTerminal terminal = TestTerminal.create();
    Invocation in = new Invocation(Program.parse(command, List.of(arguments)), terminal.terminal());
    assertEquals(
        exitCode,
        command instanceof LsCommand
            ? LsCommand.print(remote, in, in.operands())
            : DuCommand.print(remote, in, in.operands()),
        terminal::err);
    return terminal.out();
  }

  private void copy(String source, String target, boolean replace) throws IOException {
    new Copy(remote, tasks, progress, List.of(source), true, replace)
        .to(Destination.of(remote, target, false));
  }

  @Test
  void printsText() throws Exception {
    assertEquals("/t:\nd\nf\nl\n\n/t/d:\ng\n", run(new LsCommand(), 0, "-R", "/t"));
    assertEquals("5\t/t/d\n8\tt/\n3\t/t/f\n", run(new DuCommand(), 0, "t/", "/t/f"));
  }

  @Test
  void nameCannotForgeALineInAPipeAndIsRawWithNul() throws Exception {
    file(remote.mkdir(Attr.ROOT, "n", 0755).inode(), "a\nb", "1");
    assertEquals("a\\u000ab\n", run(new LsCommand(), 0, "/n"));
    assertEquals("1\t/n/a\\u000ab\n", run(new DuCommand(), 0, "/n/a\nb"));
    assertEquals("a\nb\0", run(new LsCommand(), 0, "-0", "/n"));
    assertEquals("/t/d\0/t/f\0/t/l\0/t/d/g\0", run(new LsCommand(), 0, "-R0", "/t"));
    assertEquals("1\t/n/a\nb\0", run(new DuCommand(), 0, "-0", "/n/a\nb"));
  }

  @Test
  void jsonIsCompleteEvenIfAnOperandFails() throws Exception {
    assertEquals(
        """
        [
          {"path":"/t/d","bytes":5,"files":1},
          {"path":"/t","bytes":8,"files":2}
        ]
        """,
        run(new DuCommand(), 1, "--json", "/missing", "/t"));
    assertEquals("[]\n", run(new LsCommand(), 1, "--json", "/missing"));
    String listing = run(new LsCommand(), 0, "--json", "-R", "/t");
    assertEquals(6, listing.lines().count(), listing);
    assertTrue(
        listing.contains(
            "{\"path\":\"/t/d/g\",\"name\":\"g\",\"type\":\"file\",\"size\":5,\"mode\":\"0644\""),
        listing);
    assertTrue(listing.contains("\"modified\":\"1969-12-31T23:59:59.999999999Z\""), listing);
    assertTrue(listing.contains("\"target\":\"f\""), listing);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("extended")
  void handlesVeryDeepAndVeryWideTrees(boolean deep) throws Exception {
    long directory = top;
    for (int i = 0; i < 10_000; i++) {
      directory = remote.mkdir(deep ? directory : top, deep ? "x" : "x" + i, 0755).inode();
      file(directory, "f", "1");
    }
    copy("/t", "/copy", true);
    assertEquals("10008\t/copy\n", run(new DuCommand(), 0, "-s", "/copy"));
    new RmCommand.Removal(remote, tasks, progress, false)
        .operand("/copy", remote.resolve("/copy", false), true, false);
    assertEquals(List.of(), errors);
    assertEquals("inside\nt\n", run(new LsCommand(), 0, "/"));
  }

  @Test
  void copyPreservesAttributesAndLinks() throws Exception {
    copy("/t", "/u", true);
    copy("/t/.", "/u", true);
    assertEquals(List.of(), errors);
    assertEquals(
        run(new LsCommand(), 0, "-lR", "/t").replace("/t", "/u"),
        run(new LsCommand(), 0, "-lR", "/u"));
  }

  @ParameterizedTest
  @CsvSource({
    "/t, /t/d/new, into itself",
    "/t, /inside, into itself",
    "/t, /, into itself",
    "/, /new, into itself",
    "/t/f, /t, same file",
    "/t/l, /t/f, same file",
    "/t/d, /t/f, in the way",
    "/t/f, /new/, no directory",
    "/t/d/g, /t/f, already exists"
  })
  void refusedCopyChangesNothing(String source, String target, String reason) throws Exception {
    String before = run(new LsCommand(), 0, "--json", "-R", "/");
    copy(source, target, !reason.equals("already exists"));
    assertEquals(1, errors.size(), errors::toString);
    assertTrue(errors.getFirst().contains(reason), errors::toString);
    assertEquals(before, run(new LsCommand(), 0, "--json", "-R", "/"));
  }
}
