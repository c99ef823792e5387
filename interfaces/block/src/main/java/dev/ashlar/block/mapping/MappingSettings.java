package dev.ashlar.block.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.engine.VolumeConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What the mappings of a set have in common.
 *
 * @param credentials an absolute path, or empty for none
 * @param memoryBytes for the write buffers and caches of all volumes
 */
record MappingSettings(String cluster, String credentials, Duration ioTimeout, long memoryBytes) {
  /** The gateway's {@code --memory}. A variable also reaches the mappings that other tools make. */
  private static final String MEMORY_VARIABLE = "ASHLAR_MAP_MEMORY";

  private static final long MIN_MEMORY_BYTES = 64L << 20;

  private static final long MAX_MEMORY_BYTES = 256L << 30;

  private static final Duration DEFAULT_IO_TIMEOUT = Duration.ofMinutes(10);

  static MappingSettings of(Invocation in) throws UsageException {
    Duration ioTimeout = in.duration("io-timeout", DEFAULT_IO_TIMEOUT);
    if (ioTimeout.toSeconds() < 1) {
      throw new UsageException("--io-timeout must be at least 1s");
    }
    return new MappingSettings(
        String.join(",", Connection.config(in).masters()),
        Objects.toString(CredentialsOption.directoryForServing(in), ""),
        ioTimeout,
        parseMemory(in.terminal().variable(MEMORY_VARIABLE)));
  }

  static long parseMemory(@Nullable String text) throws UsageException {
    try {
      long bytes = text == null ? VolumeConfig.DEFAULT_MEMORY_BYTES : Sizes.parse(text);
      if (bytes < MIN_MEMORY_BYTES || bytes > MAX_MEMORY_BYTES) {
        throw new UsageException(
            "%s must be from %s to %s, as in 1g"
                .formatted(
                    MEMORY_VARIABLE, Sizes.human(MIN_MEMORY_BYTES), Sizes.human(MAX_MEMORY_BYTES)));
      }
      return bytes;
    } catch (IllegalArgumentException e) {
      throw new UsageException(MEMORY_VARIABLE + ": " + e.getMessage(), e);
    }
  }

  /**
   * Reads {@link #arguments}, which the absolute path of a log file may follow. A mapping set that
   * 0.7.0 has made omits the default memory.
   */
  static MappingSettings parse(List<String> arguments) {
    boolean hasMemory = arguments.size() > 3 && !arguments.get(3).startsWith("/");
    return new MappingSettings(
        arguments.get(0),
        arguments.get(1),
        Duration.parse(arguments.get(2)),
        hasMemory ? Long.parseLong(arguments.get(3)) : VolumeConfig.DEFAULT_MEMORY_BYTES);
  }

  @Nullable Credentials loadCredentials() throws IOException {
    return credentials.isEmpty() ? null : Credentials.load(Path.of(credentials));
  }

  void requireCredentials() throws FailedException {
    try {
      var _ = loadCredentials();
    } catch (IOException e) {
      throw new FailedException(
          "The mapped volumes need valid credentials in " + credentials + ": " + Program.explain(e),
          e);
    }
  }

  List<String> arguments() {
    return List.of(cluster, credentials, ioTimeout.toString(), Long.toString(memoryBytes));
  }
}
