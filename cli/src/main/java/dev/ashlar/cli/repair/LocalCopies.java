package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.GoodCopy;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Good copies in the local file system. */
public final class LocalCopies {
  private LocalCopies() {}

  /** A file or a tree that is a copy of the one at a path in the cluster. */
  public static GoodCopies tree(Path local, String remote) {
    return new GoodCopies() {
      @Override
      public List<Opener> ofFile(String path) {
        String rest = GoodCopies.below(remote, path);
        return rest == null ? List.of() : List.of(() -> open(Path.of(local + rest)));
      }
    };
  }

  /** A file that stands for one file of the cluster under all the names that it has had. */
  public static GoodCopies file(Path local) {
    return new GoodCopies() {
      @Override
      public List<Opener> ofFile(String path) {
        return List.of(() -> open(local));
      }
    };
  }

  /** A raw image or a block device, which is tried for a volume and all its snapshots. */
  public static GoodCopies image(Path image, String volume) {
    return new GoodCopies() {
      @Override
      public List<Opener> ofVolume(String name) {
        return name.equals(volume) || name.startsWith(volume + "@")
            ? List.of(() -> open(image))
            : List.of();
      }
    };
  }

  private static @Nullable GoodCopy open(Path path) throws IOException {
    if (!Files.exists(path) || Files.isDirectory(path)) {
      return null;
    }
    FileChannel channel = FileChannel.open(path);
    long size;
    try {
      size = channel.size();
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    return new GoodCopy() {
      @Override
      public long size() {
        return size;
      }

      @Override
      public void read(long offset, ByteBuffer target) throws IOException {
        for (long at = offset; target.hasRemaining(); ) {
          int read = channel.read(target, at);
          if (read < 0) {
            throw new EOFException(path + " has become shorter");
          }
          at += read;
        }
      }

      @Override
      public void close() throws IOException {
        channel.close();
      }
    };
  }
}
