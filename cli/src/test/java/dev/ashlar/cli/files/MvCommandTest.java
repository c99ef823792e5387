package dev.ashlar.cli.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FakeRemote;
import dev.ashlar.cli.transfer.Targets;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class MvCommandTest {
  private final FakeRemote remote = new FakeRemote();

  private void file(long parent, String name, String text) throws IOException {
    try (FileWriter w = remote.stage(parent, name, StageOptions.DEFAULT)) {
      w.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      w.commit();
    }
  }

  private void move(String source, String target) throws IOException {
    Destination to = Destination.of(remote, target, false);
    MvCommand.move(remote, source, to, new Targets(List.of(source)), false);
  }

  /** Moving a link over another is the usual way to switch versions. */
  @Test
  void replacesALinkButNotItsTarget() throws IOException {
    file(Attr.ROOT, "v1", "first");
    file(Attr.ROOT, "v2", "second");
    for (String target : List.of("v1", "nowhere")) {
      remote.symlink(Attr.ROOT, "latest", target);
      remote.symlink(Attr.ROOT, "next", "v2");
      move("/next", "/latest");
      assertEquals("first", remote.text("/v1"));
      assertEquals("v2", remote.readlink(remote.resolve("/latest", false).attr().inode()));
      remote.remove("/latest");
    }
  }

  /** Otherwise only the link would remain, pointing to itself. */
  @Test
  void linkDoesNotReplaceItsOwnTarget() throws IOException {
    file(Attr.ROOT, "v1", "first");
    remote.symlink(Attr.ROOT, "latest", "v1");
    assertThrows(FailedException.class, () -> move("/latest", "/v1"));
    assertEquals("first", remote.text("/v1"));
    long d = remote.mkdir(Attr.ROOT, "d", 0755).inode();
    file(d, "f", "inside");
    remote.symlink(Attr.ROOT, "f", "d/f");
    assertThrows(FailedException.class, () -> move("/f", "/d/"));
    assertEquals("inside", remote.text("/d/f"));
    remote.symlink(Attr.ROOT, "broken", "nowhere");
    move("/broken", "/v1");
    assertEquals("nowhere", remote.readlink(remote.resolve("/v1", false).attr().inode()));
  }

  /** Renaming a hard link onto another link to the same file would silently keep both names. */
  @Test
  void moveOntoTheSameFileIsRefused() throws IOException {
    file(Attr.ROOT, "a", "text");
    remote.link("/a", Attr.ROOT, "b");
    assertThrows(FailedException.class, () -> move("/a", "/b"));
    assertThrows(FailedException.class, () -> move("/a", "/a"));
  }

  @Test
  void movesIntoADirectoryThroughALink() throws IOException {
    file(Attr.ROOT, "f", "text");
    remote.mkdir(Attr.ROOT, "d", 0755);
    remote.symlink(Attr.ROOT, "link", "d");
    move("/f", "/link");
    assertEquals("text", remote.text("/d/f"));
  }

  /** Overwriting the first source after its move would destroy its only copy. */
  @Test
  void sourcesWithTheSameNameDoNotOverwriteEachOther() throws IOException {
    for (String name : List.of("a", "b")) {
      file(remote.mkdir(Attr.ROOT, name, 0755).inode(), "x", name);
    }
    remote.mkdir(Attr.ROOT, "d", 0755);
    Destination to = Destination.of(remote, "/d", false);
    Targets targets = new Targets(List.of("x", "x"));
    MvCommand.move(remote, "/a/x", to, targets, false);
    assertThrows(FailedException.class, () -> MvCommand.move(remote, "/b/x", to, targets, false));
    assertEquals("a", remote.text("/d/x"));
    assertEquals("b", remote.text("/b/x"));
  }
}
