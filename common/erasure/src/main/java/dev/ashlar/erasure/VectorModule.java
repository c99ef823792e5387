package dev.ashlar.erasure;

/**
 * Loads the module of the Vector API when it is first needed. With {@code --add-modules}, every
 * start would lose the JVM's archived classes and print a warning, although most processes never
 * code enough to use it.
 */
final class VectorModule {
  static final String NAME = "jdk.incubator.vector";

  /** The JDK loads the modules of agents through this package. It needs {@code --add-exports}. */
  private static final String LOADER_PACKAGE = "jdk.internal.module";

  private VectorModule() {}

  /** Whether the module is present or may be loaded. Loads nothing. */
  static boolean isPermitted() {
    return ModuleLayer.boot().findModule(NAME).isPresent()
        || Object.class.getModule().isExported(LOADER_PACKAGE, VectorModule.class.getModule());
  }

  /** Returns whether the Vector API can be used from now on. */
  static synchronized boolean load() {
    if (ModuleLayer.boot().findModule(NAME).isPresent()) {
      return true;
    }
    try {
      Class.forName(LOADER_PACKAGE + ".Modules")
          .getMethod("loadModule", String.class)
          .invoke(null, NAME);
      return true;
    } catch (ReflectiveOperationException e) {
      return false; // not exported, or this Java runtime lacks the module
    }
  }
}
