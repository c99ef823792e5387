package dev.ashlar.block.image;

import dev.ashlar.block.nbd.Exports;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.hosting.Client;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Converts a virtual disk with qemu-img, which writes to the new volume through a private NBD
 * socket. qemu-img gets the image as its standard input, so it never interprets a file name.
 *
 * @param source names the image in messages
 */
public record QemuImg(ImageFormat format, Path image, String source) {
  public static final String PROGRAM = "qemu-img";
  private static final String INPUT = "/dev/stdin";
  private static final int CHECK_FOUND_CORRUPTION = 2;
  private static final int MAX_REPORT_BYTES = 1 << 16;
  private static final Pattern DATA_EXTENT =
      Pattern.compile("\"length\": (\\d{1,18}),.*\"data\": true,.*\"offset\": (\\d{1,18})");
  private static final Pattern VIRTUAL_SIZE =
      Pattern.compile("(?m)^virtual size: .*\\((\\d{1,18}) bytes\\)");

  /** Writes the disk to an empty device and returns its size. */
  public long convert(BlockDevice device, Progress progress) throws IOException {
    requireComplete();
    long size = virtualSize();
    Volume.checkSize(size);
    Path directory = Files.createTempDirectory("ashlar-import-");
    Path socket = directory.resolve("socket");
    Target target = new Target(device, size, progress, socket);
    try (NbdServer _ =
            NbdServer.start(UnixDomainSocketAddress.of(socket), target, NbdServer.STALL_TIMEOUT);
        ExternalProgram convert =
            run("convert", "-n", "--target-is-zero", "-O", "raw", INPUT, "nbd:unix:" + socket)) {
      var _ = convert.awaitExit();
      target.rethrowFailure();
      convert.requireSuccess(source);
    } finally {
      target.removeSocket();
    }
    return size;
  }

  /** qemu-img would read the missing part of a truncated image as zeros. */
  private void requireComplete() throws IOException {
    try (FileChannel file = FileChannel.open(image)) {
      Optional<String> dependency = ImageHeaders.dependency(format, file);
      if (dependency.isPresent()) {
        throw new FailedException(
            source
                + " is a "
                + format
                + " image that needs "
                + dependency.get()
                + ", and an import reads no other files. If you trust the image, merge its files with "
                + ShellWords.command("qemu-img convert -f %s -O qcow2 IMAGE MERGED", format)
                + " and import the result");
      }
      try (ExternalProgram check = run("check", "-q", INPUT)) {
        if (check.awaitExit() == CHECK_FOUND_CORRUPTION || dataEnd() > file.size()) {
          throw new FailedException(
              source
                  + " is a truncated or damaged "
                  + format
                  + " image; copy it again, or see 'qemu-img check'");
        }
      }
    }
  }

  /** The offset in the image at which its last uncompressed data ends. */
  private long dataEnd() throws IOException {
    try (ExternalProgram map = run("map", "--output=json", INPUT);
        BufferedReader extents =
            new BufferedReader(
                new InputStreamReader(map.checkedOutput(source), StandardCharsets.UTF_8))) {
      long end = 0;
      for (String line = extents.readLine(); line != null; line = extents.readLine()) {
        Matcher extent = DATA_EXTENT.matcher(line);
        if (extent.find()) {
          end = Math.max(end, Long.parseLong(extent.group(1)) + Long.parseLong(extent.group(2)));
        }
      }
      return end;
    }
  }

  private long virtualSize() throws IOException {
    try (ExternalProgram info = run("info", INPUT)) {
      String report =
          new String(
              info.checkedOutput(source).readNBytes(MAX_REPORT_BYTES), StandardCharsets.UTF_8);
      Matcher size = VIRTUAL_SIZE.matcher(report);
      if (!size.find()) {
        throw new FailedException(
            "'qemu-img info' reported no size for " + source + "; convert it to a raw image first");
      }
      return Long.parseLong(size.group(1));
    }
  }

  private ExternalProgram run(String action, String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of(PROGRAM, action, "-f", format.toString()));
    command.addAll(List.of(arguments));
    return ExternalProgram.start(command, image);
  }

  /**
   * The only export of the private server. It keeps the error that NBD would reduce to a number.
   */
  private static final class Target implements Exports, BlockDevice {
    private final BlockDevice device;
    private final long size;
    private final Progress progress;
    private final Path socket;
    private volatile @Nullable AshlarException failure;

    Target(BlockDevice device, long size, Progress progress, Path socket) {
      this.device = device;
      this.size = size;
      this.progress = progress;
      this.socket = socket;
    }

    void rethrowFailure() throws AshlarException {
      if (failure != null) {
        throw failure;
      }
    }

    void removeSocket() {
      var _ = socket.toFile().delete();
      var _ = socket.toFile().getParentFile().delete();
    }

    @Override
    public List<String> names() {
      return List.of("");
    }

    @Override
    public Description describe(String name) {
      return new Description(size, false);
    }

    @Override
    public Use open(String name, boolean readOnly, Client client) {
      removeSocket(); // from now on, killing the import leaves nothing behind
      return new Use(this, () -> {});
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public boolean isReadOnly() {
      return false;
    }

    @Override
    public void read(long offset, ByteBuffer target) throws AshlarException {
      device.read(offset, target);
    }

    @Override
    public void write(long offset, ByteBuffer source) throws AshlarException {
      try {
        device.write(offset, source);
        progress.bytes(source.remaining());
      } catch (AshlarException e) {
        failure = e;
        throw e;
      }
    }

    @Override
    public void trim(long offset, long length) throws AshlarException {
      device.trim(offset, length);
    }

    @Override
    public void flush() {} // the import flushes before it publishes the volume

    @Override
    public Allocation allocation(long offset, long length) throws AshlarException {
      return device.allocation(offset, length);
    }
  }
}
