package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.replication.Trees;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The recursive delete of Hadoop, CSI, restores and replication, with a concurrent rename. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class TreeDeleteTest {
  private static AshlarFileSystem fs;

  @BeforeAll
  static void start(LocalCluster cluster) throws IOException {
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() throws IOException {
    fs.close();
  }

  @Test
  void directoryMovedOutOfTheTreeIsKept() throws IOException {
    long top = directoryWithFiles("/one", "a");
    long moved = directoryWithFiles("/one/b", "file");

    deleteAndRunAtFirstUnlink("one", () -> fs.rename(top, "b", Attr.ROOT, "kept", true, false));

    assertEquals(List.of("file"), names(moved));
    assertFalse(names(Attr.ROOT).contains("one"));
  }

  @Test
  void directoriesBelowAMovedAncestorAreKept() throws IOException {
    long top = directoryWithFiles("/two");
    long moved = directoryWithFiles("/two/moved", "a", "c");
    long below = directoryWithFiles("/two/moved/b", "file");

    deleteAndRunAtFirstUnlink(
        "two", () -> fs.rename(top, "moved", Attr.ROOT, "saved", true, false));

    assertEquals(List.of("b", "c"), names(moved));
    assertEquals(List.of("file"), names(below));
    assertFalse(names(Attr.ROOT).contains("two"));
  }

  private static long directoryWithFiles(String path, String... files) throws IOException {
    long directory = fs.mkdirs(path, 0755).inode();
    for (String file : files) {
      fs.mknod(directory, file, 0644, "");
    }
    return directory;
  }

  private static List<String> names(long directory) {
    return fs.stream(directory).map(MasterReply.Entry::name).toList();
  }

  /** The walk starts a thread for each unlink, after it has listed the directory. */
  private static void deleteAndRunAtFirstUnlink(String name, Calls.Action<IOException> change)
      throws IOException {
    AtomicBoolean changed = new AtomicBoolean();
    Object world =
        Proxy.newProxyInstance(
            World.class.getClassLoader(),
            new Class<?>[] {World.class},
            (_, method, arguments) -> {
              if (method.getName().equals("startLight") && !changed.getAndSet(true)) {
                change.run();
              }
              return method.invoke(RealWorld.INSTANCE, arguments);
            });
    new Trees(fs, (World) world).delete(Attr.ROOT, name);
  }
}
