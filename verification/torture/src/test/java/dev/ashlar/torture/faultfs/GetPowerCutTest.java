package dev.ashlar.torture.faultfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.transfer.Get;
import dev.ashlar.cli.transfer.LocalDestination;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Files fetched by {@code get} must be durable, because the user may then delete them from the
 * cluster.
 */
@Timeout(60)
@Tag("extended")
class GetPowerCutTest {
  private static final Attr DIRECTORY = attr(2, FileType.DIRECTORY, 0755);
  private static final Attr FILE = attr(3, FileType.FILE, 0644);

  @TempDir Path dir;

  private static Attr attr(long inode, FileType type, int mode) {
    return new Attr(inode, type, mode, 0, 0, 1, 1, 1, 0, 0, 0, "");
  }

  /** Returns a fake cluster with one file, /d/f, of one byte. */
  private static RemoteFiles cluster() {
    return (RemoteFiles)
        Proxy.newProxyInstance(
            RemoteFiles.class.getClassLoader(),
            new Class<?>[] {RemoteFiles.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "resolve" ->
                      arguments[0].equals("/d")
                          ? new MasterReply.Resolved(DIRECTORY, Attr.ROOT, "d")
                          : new MasterReply.Resolved(FILE, DIRECTORY.inode(), "f");
                  case "listCurrent" -> List.of(new MasterReply.Entry("f", FILE)).iterator();
                  case "volumeDirectory" -> 0L;
                  case "xattrs" -> Map.of();
                  case "reader" -> new OneByte();
                  default -> InvocationHandler.invokeDefault(proxy, method, arguments);
                });
  }

  private record OneByte() implements FileReader {
    @Override
    public Attr attr() {
      return FILE;
    }

    @Override
    public int read(long offset, ByteBuffer target) {
      throw new UnsupportedOperationException("get streams");
    }

    @Override
    public long transferTo(long offset, long length, WritableByteChannel target)
        throws IOException {
      return target.write(ByteBuffer.wrap(new byte[] {'x'}));
    }

    @Override
    public void close() {}
  }

  @Test
  void fetchedFilesSurviveAPowerCut() throws IOException {
    Optional<String> unavailable = FaultFs.unavailableReason();
    assumeTrue(unavailable.isEmpty(), () -> "skipped: " + unavailable.orElse(""));
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream());
    Terminal terminal =
        new Terminal(
            InputStream.nullInputStream(),
            nowhere,
            Channels.newChannel(nowhere),
            nowhere,
            false,
            false,
            Map.of());
    List<String> errors = new ArrayList<>();
    try (FaultFs fs =
            FaultFs.mount(Files.createDirectory(dir.resolve("lower")), dir.resolve("mount"));
        Progress progress = Progress.start("get", terminal)) {
      Path root = fs.mountPoint();
      for (String source : List.of("/d/f", "/d")) {
        try (Get get = new Get(cluster(), new Tasks(1, errors::add), progress)) {
          get.copy(List.of(source), LocalDestination.of(root.toString()), source.equals("/d"));
        }
        assertEquals(List.of(), errors);
        fs.powerCut(PowerCut.LOSE_ALL, new Random(1));
        fs.powerOn();
        assertEquals("x", Files.readString(root.resolve(source.equals("/d") ? "d/f" : "f")));
      }
    }
  }
}
