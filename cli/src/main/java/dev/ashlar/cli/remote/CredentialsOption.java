package dev.ashlar.cli.remote;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.security.Credentials;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** {@code --credentials DIR}, which defaults to ASHLAR_CREDENTIALS. An empty value means none. */
public final class CredentialsOption {
  private CredentialsOption() {}

  /** The absolute path for a command, or null for none. The default is for one cluster only. */
  public static @Nullable Path directory(Invocation in) {
    if (isGiven(in)) {
      return given(in);
    }
    String cluster =
        in.text(
            ClusterOptions.CLUSTER,
            Objects.requireNonNullElse(
                in.terminal().variable(ClusterOptions.CLUSTER_VARIABLE), ""));
    HostDefaults defaults = HostDefaults.load(in.terminal());
    return defaults != null && (cluster.isEmpty() || defaults.mayBe(cluster))
        ? defaults.credentials()
        : null;
  }

  /**
   * For a mount or a gateway, which acts for other users. Its default is the directory "client"
   * beside an administrator's credentials.
   */
  public static @Nullable Path directoryForServing(Invocation in) {
    Path directory = directory(in);
    return directory != null
            && !isGiven(in)
            && Files.isDirectory(directory.resolveSibling("client"))
        ? directory.resolveSibling("client")
        : directory;
  }

  public static @Nullable Credentials loadForServing(Invocation in) throws AshlarException {
    return load(directoryForServing(in));
  }

  private static @Nullable Credentials load(@Nullable Path directory) throws AshlarException {
    if (directory != null
        && directory.startsWith(HostDefaults.SYSTEM_DIRECTORY)
        && Files.isDirectory(directory)
        && !Files.isExecutable(directory)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "This user may not read the host's credentials in "
              + directory
              + ". Use root, or give the user credentials: run 'ashlar invite NAME --client' on a server, and pass its output to 'ashlar join -' as this user");
    }
    return directory == null ? null : Credentials.load(directory);
  }

  private static boolean isGiven(Invocation in) {
    return in.has(ClusterOptions.CREDENTIALS)
        || in.terminal().environment().containsKey(Credentials.VARIABLE);
  }

  /** The absolute path that the flag or the environment names, or null for none. */
  public static @Nullable Path given(Invocation in) {
    String text =
        in.has(ClusterOptions.CREDENTIALS)
            ? in.text(ClusterOptions.CREDENTIALS)
            : in.terminal().variable(Credentials.VARIABLE);
    return text == null || text.isEmpty() ? null : Path.of(text).toAbsolutePath();
  }

  public static @Nullable Credentials load(Invocation in) throws AshlarException {
    return load(directory(in));
  }
}
