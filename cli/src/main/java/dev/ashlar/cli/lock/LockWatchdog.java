package dev.ashlar.cli.lock;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;

/**
 * Keeps a program and its descendants from running without their lock. It is a process of its own,
 * because this one may be paused or killed. It stops them once their time is over, continues them
 * when they get more, and kills them when its input ends.
 */
final class LockWatchdog implements AutoCloseable {
  private static final Duration END_WAIT = Duration.ofSeconds(10);

  /** Reads lines "PID DEADLINE" or "release". The clock also counts while the machine sleeps. */
  private static final String SCRIPT =
      """
      trap '' HUP INT QUIT TERM TSTP
      pid= deadline=0 text= stopped=
      stop() {
        local level=$pid
        stopped=
        while [ -n "$level" ]; do
          kill -STOP $level
          stopped+=" $level"
          set -- $(grep -lsE "^PPid:.(${level// /|})$" /proc/[0-9]*/status)
          level=$(echo "${@//[!0-9]/}")
        done
      }
      resume() { [ -z "$stopped" ] || kill -CONT $stopped; stopped=; }
      while IFS= read -r -t 0.2 part; status=$?; text+=$part; [ $status != 1 ]; do
        if [ $status = 0 ]; then
          if [ "$text" = release ]; then resume; exit; fi
          pid=${text% *} deadline=${text#* } text=
        fi
        read -r now _ </proc/uptime
        if [ "${now%.*}" -lt "$deadline" ]; then resume
        elif [ -n "$stopped" ]; then kill -STOP $stopped # a shell's 'fg' continues them
        else stop
        fi
      done
      [ -n "$stopped" ] || stop
      [ -z "$stopped" ] || kill -KILL $stopped
      """;

  private final Process process;
  private final Writer input;

  LockWatchdog() throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder("bash", "-c", SCRIPT, "ashlar-lock-watchdog")
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD);
    builder.environment().keySet().retainAll(Set.of("PATH"));
    process = builder.start();
    input = process.outputWriter();
  }

  /** The watchdog's clock, which runs from the boot. */
  static Duration now() throws IOException {
    String seconds = Files.readString(Path.of("/proc/uptime")).split(" ", 2)[0];
    return Duration.ofMillis((long) (1_000 * Double.parseDouble(seconds)));
  }

  /** Lets a program run until a time of {@link #now}, which is rounded down to a second. */
  void allow(long pid, Duration until) throws IOException {
    send(pid + " " + until.toSeconds());
  }

  /** Call this once the program has ended. */
  void release() throws IOException {
    send("release");
  }

  private void send(String line) throws IOException {
    try {
      input.write(line + "\n");
      input.flush();
    } catch (IOException e) {
      throw new IOException("The process that watches the command has ended: run it again", e);
    }
  }

  /** Kills the program, unless it was released. */
  @Override
  public void close() throws IOException {
    input.close();
    try {
      var _ = process.waitFor(END_WAIT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
