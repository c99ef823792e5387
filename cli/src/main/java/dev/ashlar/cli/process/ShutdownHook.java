package dev.ashlar.cli.process;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import org.slf4j.LoggerFactory;

/** Turns SIGTERM and SIGINT into an orderly stop with exit code 0. One per process. */
public final class ShutdownHook {
  private static final Thread THREAD = WorkerThread.factory("stop").newThread(ShutdownHook::stop);
  private static volatile AutoCloseable action = () -> {};
  private static volatile boolean running;
  private static boolean installed;

  private ShutdownHook() {}

  /** From now on every end of the process counts as an orderly stop. */
  public static synchronized void install() {
    if (!installed) {
      Runtime.getRuntime().addShutdownHook(THREAD);
      installed = true;
    }
  }

  /** Replaces the action that runs at shutdown. */
  public static void onStop(AutoCloseable next) {
    action = next;
  }

  /**
   * Waits for SIGTERM or SIGINT, then stops and ends the process. Does not return, unless the
   * thread is interrupted.
   */
  public static void await(AutoCloseable stop) throws InterruptedException {
    onStop(stop);
    install();
    new CountDownLatch(1).await(); // never counted down: the hook ends the process
  }

  /** Lets a command that has ended keep its own exit code. */
  public static synchronized void uninstall() {
    try {
      Runtime.getRuntime().removeShutdownHook(THREAD);
      installed = false;
    } catch (IllegalStateException e) { // A signal came first, and the hook ends the process.
    }
  }

  public static boolean running() {
    return running;
  }

  private static void stop() {
    running = true;
    int code = ExitCode.GOOD;
    try {
      action.close();
    } catch (Exception e) {
      LoggerFactory.getLogger(ShutdownHook.class).error("Shutdown failed", e);
      code = ExitCode.FAILED;
    }
    if (!exitWasCalled()) {
      Runtime.getRuntime().halt(code);
    }
  }

  /** The Raft library calls System.exit on fatal errors, and its exit code must survive. */
  private static boolean exitWasCalled() {
    return Thread.getAllStackTraces().values().stream()
        .flatMap(Arrays::stream)
        .anyMatch(
            f -> f.getClassName().equals("java.lang.Runtime") && f.getMethodName().equals("exit"));
  }
}
