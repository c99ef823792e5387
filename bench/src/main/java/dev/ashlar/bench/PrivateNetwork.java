package dev.ashlar.bench;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;

/**
 * Runs the benchmark again in a new network namespace. It has no route out, and its counters show
 * only the benchmark's traffic.
 */
@NullMarked
final class PrivateNetwork {
  private static final String ENTERED = "ashlar.bench.private-network";
  private static final Duration CLEANUP_TIMEOUT = Duration.ofMinutes(5);

  private PrivateNetwork() {}

  static boolean isEntered() {
    return Boolean.getBoolean(ENTERED);
  }

  /** Returns the exit code. */
  static int run(String... arguments) throws IOException, InterruptedException {
    List<String> command =
        new ArrayList<>(
            List.of("unshare", "--net", "sh", "-c", "ip link set lo up && exec \"$@\"", "bench"));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.add("-Dio.netty.machineId=02:00:00:00:00:01"); // or Netty warns that it finds no MAC
    command.addAll(List.of("-D" + ENTERED + "=true", "-cp", System.getProperty("java.class.path")));
    command.add(Main.class.getName());
    command.addAll(List.of(arguments));
    Process process = new ProcessBuilder(command).inheritIO().start();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(process), "bench-stop"));
    return process.waitFor();
  }

  private static void stop(Process process) {
    process.destroy();
    process
        .onExit()
        .completeOnTimeout(process, CLEANUP_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
        .join();
  }
}
