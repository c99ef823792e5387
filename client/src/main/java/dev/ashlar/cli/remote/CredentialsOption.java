package dev.ashlar.cli.remote;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.Credentials;
import java.nio.file.Path;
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

  /** The absolute path, or null for none. */
  public static @Nullable Path directory(Invocation in) {
    String text = in.has(NAME) ? in.text(NAME) : in.terminal().variable(Credentials.VARIABLE);
    return text == null || text.isEmpty() ? null : Path.of(text).toAbsolutePath();
  }

  public static @Nullable Credentials load(Invocation in) throws AshlarException {
    Path directory = directory(in);
    return directory == null ? null : Credentials.load(directory);
  }
}
