package dev.ashlar.simulation;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Sets up the thread and the JVM properties under which simulations run. */
final class SimulationThread {
  private SimulationThread() {}

  /**
   * Runs a task on a virtual thread, which makes hand-offs to the fibers fastest. Call it before
   * the process starts any other virtual thread, or the simulation is slower.
   */
  static int inOneThread(Callable<Integer> task) {
    System.setProperty("jdk.virtualThreadScheduler.parallelism", "1");
    System.setProperty("ashlar.erasure.kernel", "scalar");
    // A killed process drops its buffers without releasing them.
    System.setProperty("io.netty.leakDetection.level", "disabled");
    FutureTask<Integer> run = new FutureTask<>(task);
    Thread.ofVirtual().name("simulation").start(run);
    try {
      return run.get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return 1;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
  }
}
