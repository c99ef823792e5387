package dev.ashlar.volume.cli;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.posix.HoleFinder;
import dev.ashlar.cli.transfer.StandardOutput;
import dev.ashlar.volume.AttachedVolume;
import dev.ashlar.volume.RawImages;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Objects;

/** The local side of {@code volume import} and {@code volume export}. */
record ImageTransfer(Volumes volumes, Terminal terminal) {
  private static final String STANDARD_STREAM = "-";

  void importImage(String file, VolumeName name, String policy) throws IOException {
    try (Progress progress = Progress.start("import", terminal)) {
      if (file.equals(STANDARD_STREAM)) {
        volumes.create(
            name,
            policy,
            device -> importStream(Channels.newChannel(terminal.in()), device, progress));
        return;
      }
      Path path = imagePath(file);
      try (FileChannel source = FileChannel.open(path)) {
        volumes.create(
            name,
            policy,
            device ->
                Files.isRegularFile(path)
                    ? importFile(path, source, device, progress)
                    : importStream(source, device, progress));
      }
    }
  }

  private static long importStream(
      ReadableByteChannel source, BlockDevice device, Progress progress) throws IOException {
    return RawImages.importRange(source, device, 0, Long.MAX_VALUE, progress::bytes);
  }

  private static long importFile(
      Path path, FileChannel source, BlockDevice device, Progress progress) throws IOException {
    var modified = Files.getLastModifiedTime(path);
    long size = source.size();
    Volume.checkSize(size);
    progress.expect(1, size);
    try (HoleFinder holes = HoleFinder.open(path)) {
      for (long end = 0; end < size; ) {
        long start = holes.nextData(end, size);
        progress.bytes(start - end);
        end = holes.nextHole(start, size);
        var _ =
            RawImages.importRange(
                source.position(start), device, start, end - start, progress::bytes);
      }
    }
    if (source.size() != size || !Files.getLastModifiedTime(path).equals(modified)) {
      throw new FailedException(
          path
              + " changed while it was being read, so no volume was created; stop its writer first");
    }
    return size;
  }

  /** Returns the exit code. */
  int exportImage(VolumeName name, String file) throws IOException {
    try (AttachedVolume volume = volumes.attachReadOnly(name, () -> Volumes.DEFAULT_MEMORY_BYTES);
        Progress progress = Progress.start("export", terminal)) {
      progress.expect(1, volume.size());
      if (file.equals(STANDARD_STREAM)) {
        return exportToStandardOutput(volume, progress);
      }
      Path path = imagePath(file);
      if (!Files.exists(path)) {
        exportToFile(
            volume, path.resolveSibling(".").toRealPath().resolve(path.getFileName()), progress);
      } else if (Files.isRegularFile(path)) {
        exportToFile(volume, path.toRealPath(), progress);
      } else {
        try (FileChannel pipeOrDevice =
            FileChannel.open(path, StandardOpenOption.WRITE, StandardOpenOption.DSYNC)) {
          RawImages.exportStream(volume, pipeOrDevice, progress::bytes);
        }
      }
      return ExitCode.GOOD;
    }
  }

  private int exportToStandardOutput(BlockDevice volume, Progress progress) throws IOException {
    StandardOutput out = new StandardOutput(terminal);
    try {
      RawImages.exportStream(volume, out, progress::bytes);
      return ExitCode.GOOD;
    } catch (IOException e) {
      if (out.readerGone()) {
        return ExitCode.READER_GONE;
      }
      throw e;
    }
  }

  /** Replaces the target only once the image is complete and durable. */
  private static void exportToFile(BlockDevice volume, Path target, Progress progress)
      throws IOException {
    Path directory = Objects.requireNonNull(target.getParent());
    Path partial = Files.createTempFile(directory, ".ashlar-", ".part");
    partial.toFile().deleteOnExit();
    try (FileChannel file = FileChannel.open(partial, StandardOpenOption.WRITE);
        FileChannel parent = FileChannel.open(directory)) {
      RawImages.exportSparse(volume, file, progress::bytes);
      file.force(true);
      Files.move(partial, target, StandardCopyOption.ATOMIC_MOVE);
      parent.force(true);
    } catch (IOException e) {
      throw new FailedException("Cannot export to " + target + ": " + Program.explain(e), e);
    } finally {
      Files.deleteIfExists(partial);
    }
  }

  private static Path imagePath(String file) throws FailedException {
    Path path = Path.of(file);
    if (Files.isDirectory(path)) {
      throw new FailedException("'" + file + "' is a directory; name an image file");
    }
    return path;
  }
}
