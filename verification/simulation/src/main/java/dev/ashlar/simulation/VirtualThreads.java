package dev.ashlar.simulation;

import java.lang.reflect.Constructor;
import java.util.concurrent.Executor;

/**
 * Creates virtual threads that the simulation schedules itself. The JDK has no public API for that,
 * so this class uses the constructor that the JDK's own tests use.
 */
final class VirtualThreads {
  private static final Constructor<? extends Thread.Builder> BUILDER = findBuilder();

  private VirtualThreads() {}

  /** Opens java.lang through the package that {@code required.flags} exports. */
  private static Constructor<? extends Thread.Builder> findBuilder() {
    try {
      Class.forName("jdk.internal.module.Modules")
          .getMethod("addOpensToAllUnnamed", Module.class, String.class)
          .invoke(null, Thread.class.getModule(), Thread.class.getPackageName());
      var builder = Thread.ofVirtual().getClass().getDeclaredConstructor(Executor.class);
      builder.setAccessible(true);
      return builder;
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(
          "The simulation cannot schedule virtual threads: it needs JDK 25 and required.flags", e);
    }
  }

  /**
   * @param scheduler is called whenever the thread becomes runnable. Its argument runs the thread
   *     until it blocks or ends, and must be run on a platform thread
   */
  static Thread unstarted(String name, Executor scheduler, Runnable task) {
    try {
      return BUILDER.newInstance(scheduler).name(name).unstarted(task);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }
}
