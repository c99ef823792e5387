package dev.ashlar.block.command;

import dev.ashlar.block.image.ImageBytes;
import dev.ashlar.block.image.ImageFormat;
import dev.ashlar.block.image.RawImages;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.StandardOutput;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Damage;
import dev.ashlar.volume.engine.LenientReader;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** {@code volume export}. */
public record ImageExport(VolumeService volumes, Terminal terminal) {
  public static final VolumeAction ACTION =
      new VolumeAction(
          "export NAME[@SNAP] FILE",
          "write a sparse raw image; '-' is standard output",
          List.of(
              VolumeAction.flag(
                  "skip-errors",
                  "write everything readable, with zeros for lost blocks; exits 1 if any is lost"),
              VolumeAction.flag(
                  "earlier-state",
                  "if recent writes are lost, write the last consistent state before them"),
              VolumeAction.flag(
                  "ambiguous",
                  "also write a disk that looks like another format; import it with --format raw"),
              VolumeCall.OWN),
          call -> new ImageExport(call.volumes(), call.terminal()).exportImage(call));

  /** Returns the exit code. */
  private int exportImage(VolumeCall call) throws UsageException, IOException {
    VolumeRef name = call.unambiguous(call.name(0));
    String file = call.operand(1);
    boolean skipErrors = call.has("skip-errors");
    try (AttachedVolume volume = attach(name, skipErrors)) {
      Damage damage = volume.damage().orElse(null);
      if (damage != null && !skipErrors) {
        requireWanted(name, damage, call.has("earlier-state"));
      }
      if (!call.has("ambiguous")) {
        requireUnambiguous(name, skipErrors ? new LenientReader(volume) : volume);
      }
      LenientReader lenient = new LenientReader(volume);
      int exit = write(skipErrors ? lenient : volume, file, skipErrors);
      LostRanges.print(lenient.lost(), terminal.err());
      if (damage != null) {
        terminal.err().println("ashlar volume: " + name + " is damaged. " + damage.describe());
      }
      boolean incomplete =
          !lenient.lost().isEmpty()
              || (damage != null
                  && (!damage.isConsistent() || (skipErrors && damage.droppedBytes() > 0)));
      return exit == ExitCode.GOOD && incomplete ? ExitCode.FAILED : exit;
    }
  }

  /** Refuses a state that is not the present one, before anything is written. */
  private static void requireWanted(VolumeRef name, Damage damage, boolean earlierState)
      throws FailedException {
    if (!damage.isConsistent() || (damage.droppedBytes() > 0 && !earlierState)) {
      throw new FailedException(
          name
              + " is damaged, so nothing was exported. "
              + damage.describe()
              + (damage.isConsistent() ? ". Add --earlier-state to export that state, or" : ". Add")
              + " --skip-errors to export everything readable");
    }
  }

  /** A raw image has no place for a mark, so no import could tell it from what it looks like. */
  private static void requireUnambiguous(VolumeRef name, BlockDevice volume) throws IOException {
    Optional<ImageFormat> format = ImageImport.mistakenFor(ImageBytes.of(volume, volume.size()));
    if (format.isPresent()) {
      throw new FailedException(
          "The bytes of "
              + name
              + " look like a complete "
              + format.get()
              + " image, so an import of them could give another disk. Nothing was exported. Add --ambiguous, and import the image with --format raw");
    }
  }

  private AttachedVolume attach(VolumeRef name, boolean skipErrors) throws IOException {
    try (Progress progress = Progress.start("export", terminal, skipErrors)) {
      progress.stage("searching for the newest readable state");
      return volumes.attachReadOnly(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES, skipErrors);
    }
  }

  private int write(BlockDevice volume, String file, boolean skipErrors) throws IOException {
    try (Progress progress = Progress.start("export", terminal, skipErrors)) {
      progress.expect(1, volume.size());
      if (file.equals(VolumeCall.STANDARD_STREAM)) {
        return exportToStandardOutput(volume, progress);
      }
      Path path = VolumeCall.imagePath(file);
      if (!Files.exists(path)) {
        Path directory = Objects.requireNonNull(path.toAbsolutePath().getParent());
        exportToFile(volume, directory.toRealPath().resolve(path.getFileName()), progress);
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
    try (FileChannel file = FileChannel.open(partial, StandardOpenOption.WRITE)) {
      LocalFiles.sync(directory); // if that cannot work, it must fail before the target is replaced
      RawImages.exportSparse(volume, file, progress::bytes);
      AtomicFile.install(partial, target);
    } catch (IOException e) {
      throw new FailedException("Cannot export to " + target + ": " + Program.explain(e), e);
    } finally {
      Files.deleteIfExists(partial);
    }
  }
}
