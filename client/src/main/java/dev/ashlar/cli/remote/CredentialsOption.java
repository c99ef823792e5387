package dev.ashlar.cli.remote;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.Credentials;
import java.nio.file.Path;
import java.util.Objects;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** {@code --credentials DIR}, which defaults to ASHLAR_CREDENTIALS. An empty value means none. */
public final class CredentialsOption {
  public static final String NAME = "credentials";

  private CredentialsOption() {}

  public static Option option() {
    return CommandOptions.value(
        NAME,
        "DIR",
        "TLS credentials for a secure cluster (default: $" + Credentials.VARIABLE + ")");
  }

  /** The absolute path for a client, or null for none. A cluster on loopback has no default. */
  public static @Nullable Path directory(Invocation in) {
    String cluster = Objects.requireNonNullElse(in.terminal().variable(Connection.VARIABLE), "");
    if (in.has(NAME)
        || in.terminal().environment().containsKey(Credentials.VARIABLE)
        || in.text(Connection.OPTION, cluster).matches("(127\\.|localhost\\b|\\[::1]).*")) {
      return given(in);
    }
    HostDefaults defaults = HostDefaults.load(in.terminal());
    return defaults == null ? null : defaults.credentials();
  }

  /** The absolute path that the flag or the environment names, or null for none. */
  public static @Nullable Path given(Invocation in) {
    String text = in.has(NAME) ? in.text(NAME) : in.terminal().variable(Credentials.VARIABLE);
    return text == null || text.isEmpty() ? null : Path.of(text).toAbsolutePath();
  }

  public static @Nullable Credentials load(Invocation in) throws AshlarException {
    Path directory = directory(in);
    return directory == null ? null : Credentials.load(directory);
  }
}
