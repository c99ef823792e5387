package dev.ashlar.volume.cli;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.posix.HoleFinder;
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
import java.util.List;

/** {@code volume import}. */
record ImageImport(Volumes volumes, Terminal terminal) {
  static final VolumeAction ACTION =
      new VolumeAction(
          "import FILE NAME",
          "create a volume from a raw image; '-' is standard input",
          List.of(VolumeCall.POLICY),
          call -> {
            VolumeName name = call.volume(1);
            String policy = call.policy();
            new ImageImport(call.volumes(), call.terminal())
                .importImage(call.operand(0), name, policy);
            return ExitCode.GOOD;
          });

  void importImage(String file, VolumeName name, String policy) throws IOException {
    try (Progress progress = Progress.start("import", terminal)) {
      if (file.equals(VolumeCall.STANDARD_STREAM)) {
        volumes.create(
            name,
            policy,
            device -> importStream(Channels.newChannel(terminal.in()), device, progress));
        return;
      }
      Path path = VolumeCall.imagePath(file);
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
}
