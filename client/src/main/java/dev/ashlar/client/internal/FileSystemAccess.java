package dev.ashlar.client.internal;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.internal.session.ClientServices;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Gives this package the services of a file system, which the public API does not show. */
public final class FileSystemAccess {
  private static volatile @Nullable Function<AshlarFileSystem, ClientServices> services;

  private FileSystemAccess() {}

  /** Called once, when {@link AshlarFileSystem} is initialized. */
  public static void register(Function<AshlarFileSystem, ClientServices> accessor) {
    services = accessor;
  }

  static ClientServices services(AshlarFileSystem fs) {
    return Objects.requireNonNull(services).apply(fs);
  }
}
