package dev.ashlar.cli.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.cli.remote.FakeRemote;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RmCommandTest {
  private final FakeRemote remote = new FakeRemote();
  private final List<String> errors = new ArrayList<>();

  private long directory(long parent, String name) throws IOException {
    long created = remote.mkdir(parent, name, 0755).inode();
    try (FileWriter w = remote.stage(created, "f", StageOptions.DEFAULT)) {
      w.commit();
    }
    return created;
  }

  private void remove(String path) throws IOException {
    try (Progress progress = Progress.start("rm", TestTerminal.create().terminal())) {
      Tasks tasks = new Tasks(1, errors::add);
      new RmCommand.Removal(remote, tasks, progress, false)
          .operand(path, remote.resolve(path, false), true, false);
      tasks.join();
    }
  }

  @Test
  void removesAWholeTree() throws IOException {
    directory(directory(directory(Attr.ROOT, "t"), "a"), "b");
    remove("/t");
    assertEquals(List.of(), errors);
    assertNull(remote.text("/t/f"));
    assertEquals(false, remote.list(Attr.ROOT).hasNext());
  }

  /** A user who moves a directory out of a tree during its removal wants to keep it. */
  @Test
  void keepsAConcurrentlyMovedDirectory() throws IOException {
    long t = directory(Attr.ROOT, "t");
    directory(t, "a");
    directory(directory(t, "b"), "c");
    remote.beforeRmdir(() -> remote.rename(t, "b", Attr.ROOT, "kept", false));
    remove("/t");
    assertEquals(List.of(), errors);
    assertEquals("", remote.text("/kept/f"));
    assertEquals("", remote.text("/kept/c/f"));
    assertNull(remote.text("/t/f"));
  }

  @Test
  void keepsDirectoriesWhenAnAncestorOfTheOperandIsMoved() throws IOException {
    long data = directory(directory(Attr.ROOT, "project"), "data");
    directory(data, "a");
    directory(data, "b");
    remote.beforeRmdir(() -> remote.rename(Attr.ROOT, "project", Attr.ROOT, "kept", false));
    remove("/project/data");
    assertEquals("", remote.text("/kept/data/b/f"));
    assertEquals(1, errors.size());
  }

  @Test
  void keepsDirectoriesBelowAMovedAncestorInADeepTree() throws IOException {
    long deepest = directory(Attr.ROOT, "t");
    for (int level = 0; level < 40; level++) {
      deepest = directory(deepest, "d".repeat(30)); // too long a path for one request
    }
    long parent = deepest;
    long moved = directory(parent, "moved");
    directory(moved, "a");
    directory(moved, "b");
    remote.beforeRmdir(() -> remote.rename(parent, "moved", Attr.ROOT, "kept", false));
    remove("/t");
    assertEquals(List.of(), errors);
    assertEquals("", remote.text("/kept/b/f"));
  }
}
