package dev.ashlar.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Passes one busy {@link LocalCluster} at rs-2-1 to all classes that break nothing, and stops it
 * after the last test. These classes run at the same time, so each needs names of its own.
 */
final class SharedCluster implements ParameterResolver {
  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == LocalCluster.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return context
        .getRoot()
        .getStore(ExtensionContext.Namespace.GLOBAL)
        .computeIfAbsent(SharedCluster.class, _ -> start());
  }

  private static LocalCluster start() {
    try {
      return LocalCluster.embedded(3, "rs-2-1");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
