package dev.ashlar.block.command;

import dev.ashlar.block.image.ContainerEnd;
import dev.ashlar.block.image.Decompressor;
import dev.ashlar.block.image.ExternalProgram;
import dev.ashlar.block.image.ImageBytes;
import dev.ashlar.block.image.ImageFormat;
import dev.ashlar.block.image.ImageHeaders;
import dev.ashlar.block.image.QemuImg;
import dev.ashlar.block.image.RawImages;
import dev.ashlar.block.image.ScratchFile;
import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.posix.HoleFinder;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code volume import}: unpacks an image, layer by layer, into a new volume.
 *
 * @param source names the image in messages
 * @param expected the format that the user named, if any
 * @param scratch the directory for a virtual disk that arrives as a stream
 */
public record ImageImport(
    String source, @Nullable ImageFormat expected, Path scratch, Progress progress) {
  public static final VolumeAction ACTION =
      VolumeAction.of(
          "import FILE NAME",
          "create a volume from a disk image; '-' is standard input",
          ImageImport::run,
          VolumeCall.POLICY,
          VolumeCall.MANAGER,
          new ChoiceOption(
              "format",
              "FORMAT",
              "the format, whatever the file is called; 'raw' copies the bytes as they are; default: recognize it",
              diskFormats().stream().map(ImageFormat::toString).toList()));

  private static final int MAX_COMPRESSION_LAYERS = 3;
  private static final int TRAILER_BYTES = 512;

  /** Not /tmp, which is often held in memory and too small for large images. */
  private static final String DEFAULT_SCRATCH = "/var/tmp";

  /**
   * @param layers the compressions around the disk, outermost first
   */
  private record Imported(long size, ImageFormat format, List<ImageFormat> layers) {
    String describe() {
      return "a "
          + format
          + " image of "
          + Sizes.human(size)
          + layers.reversed().stream()
              .map(layer -> ", compressed with " + layer)
              .collect(Collectors.joining());
    }
  }

  private static void run(VolumeCall call) throws UsageException, IOException {
    String file = call.operand(0);
    VolumeRef name = call.volume(1);
    String policy = call.policy();
    ImageFormat expected = expectedFormat(call.invocation().text("format", "auto"));
    Path scratch =
        Path.of(Objects.requireNonNullElse(call.terminal().variable("TMPDIR"), DEFAULT_SCRATCH));
    Path path = file.equals(VolumeCall.STANDARD_STREAM) ? null : VolumeCall.imagePath(file);
    if (path != null) {
      path.getFileSystem().provider().checkAccess(path, AccessMode.READ);
    }
    List<Imported> result = new ArrayList<>();
    try (Progress progress = Progress.start("import", call.terminal())) {
      ImageImport image =
          new ImageImport(path == null ? "standard input" : file, expected, scratch, progress);
      call.volumes()
          .create(
              name,
              policy,
              device -> {
                result.add(
                    path == null
                        ? image.fromStream(call.terminal().in(), null, "", List.of(), device)
                        : image.fromFile(path, device));
                return result.getLast().size();
              });
    }
    call.terminal().out().println("Imported " + name + " from " + result.getLast().describe());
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

  private Imported fromFile(Path path, BlockDevice device) throws IOException {
    String name = String.valueOf(path.getFileName());
    try (InputStream content = new FileInputStream(path.toFile())) {
      if (!Files.isRegularFile(path)) {
        return fromStream(content, null, name, List.of(), device);
      }
      FileTime modified = Files.getLastModifiedTime(path);
      long fileBytes = Files.size(path);
      Imported imported = fromStream(content, path, name, List.of(), device);
      if (Files.size(path) != fileBytes || !Files.getLastModifiedTime(path).equals(modified)) {
        throw new FailedException(
            path
                + " changed while it was being read, so no volume was created; stop its writer first");
      }
      return imported;
    }
  }

  /**
   * @param file a regular file with the same content as the stream, if there is one
   * @param name the file's name without the extensions of its unpacked layers; empty for a pipe
   * @param layers the decompressors that the stream has passed
   */
  private Imported fromStream(
      InputStream stream,
      @Nullable Path file,
      String name,
      List<ImageFormat> layers,
      BlockDevice device)
      throws IOException {
    byte[] head = new byte[ImageFormat.HEAD_BYTES];
    head = Arrays.copyOf(head, stream.readNBytes(head, 0, head.length));
    InputStream content = new SequenceInputStream(new ByteArrayInputStream(head), stream);
    ImageFormat format =
        expected == ImageFormat.RAW || isFixedVhd(file)
            ? ImageFormat.RAW
            : ImageFormat.detect(head);
    return switch (format.kind) {
      case RAW -> copy(content, file, name, layers, device);
      case COMPRESSED -> decompress(format, content, name, layers, device);
      case CONTAINER -> {
        requireExpected(format, name);
        yield new Imported(convert(format, content, file, device), format, layers);
      }
      case ARCHIVE ->
          throw new FailedException(
              source
                  + " holds a "
                  + format
                  + " archive; extract the disk image and import that. "
                  + Decompressor.RAW_HINT);
      case FOREIGN ->
          throw new FailedException(
              source
                  + " has the format "
                  + format
                  + ", which an import cannot convert; restore it with the program that has made it, and import the resulting disk. "
                  + Decompressor.RAW_HINT);
    };
  }

  private static boolean isFixedVhd(@Nullable Path file) throws IOException {
    try (FileChannel channel = file == null ? null : FileChannel.open(file)) {
      return channel != null && ContainerEnd.isFixedVhd(ImageBytes.of(channel));
    }
  }

  /** Refuses a format that contradicts --format or, without that option, the name of the file. */
  private void requireExpected(ImageFormat format, String name) throws FailedException {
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
    List<ImageFormat> promised = ImageFormat.promisedBy(name);
    if (expected == null && !promised.isEmpty() && !promised.contains(format)) {
      throw new FailedException(
          "The name of "
              + source
              + " says "
              + promised.getFirst()
              + ", but its content looks like "
              + format
              + (format == ImageFormat.RAW ? ". " : ". If the content is right, rename the file. ")
              + Decompressor.RAW_HINT);
    }
  }

  /** Copies a raw disk. Only its end tells whether it is a fixed VHD, or a dmg that is no disk. */
  private Imported copy(
      InputStream content,
      @Nullable Path file,
      String name,
      List<ImageFormat> layers,
      BlockDevice device)
      throws IOException {
    boolean mayBeVhd =
        expected == null
            ? ImageFormat.promisedBy(name).contains(ImageFormat.VPC)
            : expected == ImageFormat.VPC;
    if (!mayBeVhd) {
      requireExpected(ImageFormat.RAW, name); // before the long copy
    }
    long size =
        file != null
            ? copySparse(file, device)
            : RawImages.importRange(
                Channels.newChannel(content), device, 0, Long.MAX_VALUE, progress::bytes);
    if (expected == ImageFormat.RAW) {
      return new Imported(size, ImageFormat.RAW, layers);
    }
    ImageBytes copied = ImageBytes.of(device, size);
    if (ImageFormat.detect(copied.bytes(size - TRAILER_BYTES, TRAILER_BYTES)) == ImageFormat.DMG) {
      throw new FailedException(
          source
              + " ends like a dmg image; convert it with qemu-img first. "
              + Decompressor.RAW_HINT);
    }
    boolean isVhd = ContainerEnd.isFixedVhd(copied);
    ImageFormat format = isVhd ? ImageFormat.VPC : ImageFormat.RAW;
    requireExpected(format, name);
    return new Imported(isVhd ? size - ContainerEnd.VHD_FOOTER_BYTES : size, format, layers);
  }

  private Imported decompress(
      ImageFormat format,
      InputStream content,
      String name,
      List<ImageFormat> layers,
      BlockDevice device)
      throws IOException {
    requireExpected(format, name);
    if (layers.size() == MAX_COMPRESSION_LAYERS) {
      throw new FailedException(
          source
              + " is compressed more than "
              + layers.size()
              + " times; decompress it first. "
              + Decompressor.RAW_HINT);
    }
    requireProgram(
        format.toString(), format, format + " -dc < IMAGE | ashlar volume import - NAME");
    String inner =
        ImageFormat.promisedBy(name).contains(format)
            ? name.substring(0, name.lastIndexOf('.'))
            : "";
    List<ImageFormat> passed = Stream.concat(layers.stream(), Stream.of(format)).toList();
    try (Decompressor decompressor = new Decompressor(format, content)) {
      return fromStream(decompressor.output(source), null, inner, passed, device);
    }
  }

  private long convert(
      ImageFormat format, InputStream content, @Nullable Path file, BlockDevice device)
      throws IOException {
    requireProgram(
        QemuImg.PROGRAM, format, "qemu-img convert -f " + format + " -O raw IMAGE disk.raw");
    if (file != null) {
      return convertFile(format, file, device);
    }
    try (ScratchFile copy = spool(content)) {
      return convertFile(format, copy.path(), device);
    }
  }

  /** With --format, unused bytes may follow the virtual disk. */
  private long convertFile(ImageFormat format, Path image, BlockDevice device) throws IOException {
    try (FileChannel file = FileChannel.open(image)) {
      if (expected == null
          && ImageHeaders.dependency(format, file).isEmpty() // which has its own refusal
          && ContainerEnd.isFollowedByMore(format, ImageBytes.of(file))) {
        throw new FailedException(
            source
                + " goes on after the end of its "
                + format
                + " image, so it may be a raw disk that begins with one. To convert that image and drop the rest, add --format "
                + format
                + ". "
                + Decompressor.RAW_HINT);
      }
    }
    return new QemuImg(format, image, source).convert(device, progress);
  }

  /**
   * Tells whether an import without --format could turn a raw image into another disk, under some
   * file name.
   *
   * @return the format that it would be taken for
   */
  static Optional<ImageFormat> mistakenFor(ImageBytes image) throws IOException {
    if (ContainerEnd.isFixedVhd(image)) {
      return Optional.of(ImageFormat.VPC);
    }
    ImageFormat format =
        ImageFormat.detect(image.bytes(0, (int) Math.min(image.size(), ImageFormat.HEAD_BYTES)));
    boolean unpacked =
        switch (format.kind) {
          case RAW, ARCHIVE, FOREIGN -> false;
          case CONTAINER -> !ContainerEnd.isFollowedByMore(format, image);
          case COMPRESSED ->
              !ExternalProgram.isInstalled(format.toString()) || decompresses(format, image);
        };
    return unpacked ? Optional.of(format) : Optional.empty();
  }

  private static boolean decompresses(ImageFormat format, ImageBytes image) throws IOException {
    try (Decompressor decompressor = new Decompressor(format, image.stream())) {
      var _ = decompressor.output("").transferTo(OutputStream.nullOutputStream());
      return true;
    } catch (AshlarException e) {
      throw e;
    } catch (IOException _) {
      return false; // it has failed, or has stopped reading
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
              + Decompressor.RAW_HINT);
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
