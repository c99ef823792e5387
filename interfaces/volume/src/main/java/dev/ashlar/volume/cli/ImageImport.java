package dev.ashlar.volume.cli;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.ChoiceOption;
import dev.ashlar.cli.posix.HoleFinder;
import dev.ashlar.volume.RawImages;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * {@code volume import}: unpacks an image, layer by layer, into a new volume.
 *
 * @param source names the image in messages
 * @param expected the format that the user named, if any
 * @param scratch the directory for a virtual disk that arrives as a stream
 */
record ImageImport(String source, @Nullable ImageFormat expected, Path scratch, Progress progress) {
  static final VolumeAction ACTION =
      VolumeAction.of(
          "import FILE NAME",
          "create a volume from a disk image; '-' is standard input",
          ImageImport::run,
          VolumeCall.POLICY,
          VolumeCall.MANAGER,
          new ChoiceOption(
              "format",
              "FORMAT",
              "'raw' copies the bytes as they are; default: recognize qcow2, vmdk, vhdx, vdi and compressed images",
              diskFormats().stream().map(ImageFormat::toString).toList()));

  private static final int MAX_COMPRESSION_LAYERS = 3;
  private static final String RAW_HINT = "To import its bytes as they are, add --format raw";

  /** Not /tmp, which is often held in memory and too small for large images. */
  private static final String DEFAULT_SCRATCH = "/var/tmp";

  private static void run(VolumeCall call) throws UsageException, IOException {
    String file = call.operand(0);
    VolumeName name = call.volume(1);
    String policy = call.policy();
    ImageFormat expected = expectedFormat(call.invocation().text("format", "auto"));
    Path scratch =
        Path.of(Objects.requireNonNullElse(call.terminal().variable("TMPDIR"), DEFAULT_SCRATCH));
    try (Progress progress = Progress.start("import", call.terminal())) {
      if (file.equals(VolumeCall.STANDARD_STREAM)) {
        ImageImport image = new ImageImport("standard input", expected, scratch, progress);
        call.volumes()
            .create(
                name, policy, device -> image.fromStream(call.terminal().in(), null, 0, device));
        return;
      }
      Path path = VolumeCall.imagePath(file);
      path.getFileSystem().provider().checkAccess(path, AccessMode.READ);
      ImageImport image = new ImageImport(file, expected, scratch, progress);
      call.volumes().create(name, policy, device -> image.fromFile(path, device));
    }
  }

  /** The formats that {@code --format} can name. */
  private static List<ImageFormat> diskFormats() {
    return Arrays.stream(ImageFormat.values())
        .filter(format -> format == ImageFormat.RAW || format.kind == ImageFormat.Kind.CONTAINER)
        .toList();
  }

  private static @Nullable ImageFormat expectedFormat(String text) throws UsageException {
    if (text.equals("auto")) {
      return null;
    }
    List<ImageFormat> disks = diskFormats();
    return disks.stream()
        .filter(format -> format.toString().equals(text))
        .findFirst()
        .orElseThrow(() ->
            new UsageException(
                "--format must be auto or one of " + disks + ", but is '" + text + "'"));
  }

  private long fromFile(Path path, BlockDevice device) throws IOException {
    try (InputStream content = new FileInputStream(path.toFile())) {
      if (!Files.isRegularFile(path)) {
        return fromStream(content, null, 0, device);
      }
      FileTime modified = Files.getLastModifiedTime(path);
      long fileBytes = Files.size(path);
      long size = fromStream(content, path, 0, device);
      if (Files.size(path) != fileBytes || !Files.getLastModifiedTime(path).equals(modified)) {
        throw new FailedException(
            path
                + " changed while it was being read, so no volume was created; stop its writer first");
      }
      return size;
    }
  }

  /**
   * Returns the size of the disk.
   *
   * @param file a regular file with the same content as the stream, if there is one
   * @param layers the number of decompressors that the stream has passed
   */
  private long fromStream(InputStream stream, @Nullable Path file, int layers, BlockDevice device)
      throws IOException {
    byte[] head = new byte[ImageFormat.HEAD_BYTES];
    head = Arrays.copyOf(head, stream.readNBytes(head, 0, head.length));
    InputStream content = new SequenceInputStream(new ByteArrayInputStream(head), stream);
    ImageFormat format = expected == ImageFormat.RAW ? ImageFormat.RAW : ImageFormat.detect(head);
    if (expected != null && format != expected && format.kind != ImageFormat.Kind.COMPRESSED) {
      throw new FailedException(
          "The format of "
              + source
              + " is "
              + format
              + ", not "
              + expected
              + "; leave out --format");
    }
    return switch (format.kind) {
      case RAW ->
          file != null
              ? copySparse(file, device)
              : RawImages.importRange(
                  Channels.newChannel(content), device, 0, Long.MAX_VALUE, progress::bytes);
      case COMPRESSED -> decompress(format, content, layers, device);
      case CONTAINER -> convert(format, content, file, device);
      case ARCHIVE ->
          throw new FailedException(
              source
                  + " holds a "
                  + format
                  + " archive; extract the disk image and import that. "
                  + RAW_HINT);
    };
  }

  private long decompress(ImageFormat format, InputStream content, int layers, BlockDevice device)
      throws IOException {
    if (layers == MAX_COMPRESSION_LAYERS) {
      throw new FailedException(
          source
              + " is compressed more than "
              + layers
              + " times; decompress it first. "
              + RAW_HINT);
    }
    requireProgram(
        format.toString(), format, format + " -dc < IMAGE | ashlar volume import - NAME");
    try (ExternalProgram program =
        ExternalProgram.start(List.of(format.toString(), "-dc"), content)) {
      // A failure surfaces at the end of the stream, before the image counts as complete.
      return fromStream(program.checkedOutput(source), null, layers + 1, device);
    }
  }

  private long convert(
      ImageFormat format, InputStream content, @Nullable Path file, BlockDevice device)
      throws IOException {
    requireProgram(
        QemuImg.PROGRAM, format, "qemu-img convert -f " + format + " -O raw IMAGE disk.raw");
    if (file != null) {
      return new QemuImg(format, file, source).convert(device, progress);
    }
    try (ScratchFile copy = spool(content)) {
      return new QemuImg(format, copy.path(), source).convert(device, progress);
    }
  }

  /** Copies a stream to a temporary file, because qemu-img needs to seek. */
  private ScratchFile spool(InputStream content) throws IOException {
    ScratchFile copy = null;
    try {
      copy = ScratchFile.create(scratch);
      content.transferTo(Channels.newOutputStream(copy.channel()));
      return copy;
    } catch (IOException e) {
      if (copy != null) {
        copy.close();
      }
      throw e instanceof FailedException
          ? e
          : new FailedException(
              "Cannot copy "
                  + source
                  + " to a temporary file in "
                  + scratch
                  + ": "
                  + Program.explain(e)
                  + "; set TMPDIR to a directory with enough space",
              e);
    }
  }

  private void requireProgram(String program, ImageFormat format, String command)
      throws FailedException {
    if (!ExternalProgram.isInstalled(program)) {
      throw new FailedException(
          source
              + " holds a "
              + format
              + " image, and "
              + program
              + " is not installed. Install it, or run '"
              + command
              + "' on a machine that has it. "
              + RAW_HINT);
    }
  }

  private long copySparse(Path path, BlockDevice device) throws IOException {
    try (FileChannel file = FileChannel.open(path);
        HoleFinder holes = HoleFinder.open(path)) {
      long size = file.size();
      Volume.checkSize(size);
      progress.expect(1, size);
      for (long end = 0; end < size; ) {
        long start = holes.nextData(end, size);
        progress.bytes(start - end);
        end = holes.nextHole(start, size);
        var _ =
            RawImages.importRange(
                file.position(start), device, start, end - start, progress::bytes);
      }
      return size;
    }
  }
}
