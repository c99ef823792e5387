package dev.ashlar.cli.remote;

import dev.ashlar.linux.AtomicFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/**
 * The files in which processes record the present masters of a cluster for later processes, one
 * address to a line.
 *
 * @param files all are read, and the first that can be written is updated
 */
public record MasterLists(List<Path> files) {
  public static final String PREFIX = "masters-";

  static final MasterLists NONE = new MasterLists(List.of());

  private static final int MAX_BYTES = 16 << 10;

  /** The name depends on the configured addresses, so no list outlives a change of the cluster. */
  static String fileName(List<String> configured) {
    return PREFIX + HexFormat.of().toHexDigits(configured.hashCode());
  }

  /** The file is only a hint from an unprivileged server, so all but addresses is ignored. */
  public static List<String> read(Path file) {
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      return List.of();
    }
    try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
      return new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.matches("([\\w.-]+|\\[[\\w:.%]+]):[1-9]\\d{0,4}"))
          .toList();
    } catch (IOException e) {
      return List.of(); // client.conf still names masters
    }
  }

  /** Adds the recorded addresses. A configured one comes first unless it has no master now. */
  List<String> mergeWith(List<String> configured) {
    List<String> learned = files.stream().flatMap(file -> read(file).stream()).toList();
    if (learned.isEmpty()) {
      return configured;
    }
    Set<String> all = new LinkedHashSet<>();
    Stream.of(configured.stream().filter(learned::contains).toList(), learned, configured)
        .forEach(all::addAll);
    return List.copyOf(all);
  }

  void store(List<String> masters) {
    for (Path file : files) {
      try {
        if (!read(file).equals(masters)) {
          write(file, String.join("\n", masters) + "\n");
        }
        return;
      } catch (IOException e) {
        // The next file may work. Otherwise 'ashlar doctor' reports the masters that are unknown.
      }
    }
  }

  /** Follows no link, because root writes to a directory of the services. */
  private static void write(Path file, String text) throws IOException {
    Path fresh =
        Files.createDirectories(file.resolveSibling(""))
            .resolve(file.getFileName() + "." + ThreadLocalRandom.current().nextLong());
    try (FileChannel channel =
        FileChannel.open(fresh, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      channel.force(true);
      AtomicFile.rename(fresh, file);
    } finally {
      Files.deleteIfExists(fresh);
    }
  }
}
