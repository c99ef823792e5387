package dev.ashlar.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.FileNames;
import java.io.IOException;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;

/**
 * Converts between local paths and the text form of {@link FileNames} without losing bytes. The JDK
 * decodes bytes that are not UTF-8 to U+FFFD, and keeps them only in a path's URI.
 */
public final class LocalPaths {
  private static final String REPLACEMENT = "\uFFFD";
  private static final Path ROOT = Path.of("/");

  private LocalPaths() {}

  public static String text(Path path) {
    String decoded = path.toString();
    if (!decoded.contains(REPLACEMENT)) {
      return decoded;
    }
    String uri = ROOT.resolve(path).toUri().getRawPath().substring(path.isAbsolute() ? 0 : 1);
    if (uri.endsWith("/") && !decoded.endsWith("/")) {
      uri = uri.substring(0, uri.length() - 1); // added because the path is a directory
    }
    return FileNames.fromBytes(
        URLDecoder.decode(uri.replace("+", "%2B"), ISO_8859_1).getBytes(ISO_8859_1));
  }

  /** Like {@link Path#of(String, String...)}. */
  public static Path of(String text) {
    if (!FileNames.hasEscapes(text)) {
      return Path.of(text);
    }
    Path path = text.startsWith("/") ? ROOT : Path.of("");
    for (String name : text.split("/", -1)) {
      path = path.resolve(FileNames.hasEscapes(name) ? escapedName(name) : Path.of(name));
    }
    return path;
  }

  private static Path escapedName(String name) {
    String encoded = HexFormat.of().withPrefix("%").formatHex(FileNames.toBytes(name));
    return Path.of(URI.create("file:///" + encoded)).getFileName();
  }

  /** The arguments of this process, with the bytes that the JDK replaced. */
  public static List<String> arguments(List<String> decoded) throws IOException {
    if (decoded.stream().noneMatch(argument -> argument.contains(REPLACEMENT))) {
      return decoded;
    }
    List<byte[]> words =
        Arrays.stream(Files.readString(Path.of("/proc/self/cmdline"), ISO_8859_1).split("\0", -1))
            .map(word -> word.getBytes(ISO_8859_1))
            .toList();
    List<String> exact = new ArrayList<>(decoded);
    // Different words can decode alike, so they are matched in order.
    for (int word = words.size() - 1, i = exact.size() - 1; word >= 0 && i >= 0; word--) {
      while (i > 0 && !exact.get(i).contains(REPLACEMENT)) {
        i--;
      }
      if (new String(words.get(word), UTF_8).equals(exact.get(i))) {
        exact.set(i--, FileNames.fromBytes(words.get(word)));
      }
    }
    return exact;
  }
}
