package dev.ashlar.cli.process;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LogsTest {
  /** Logs from a shutdown hook, after doing what the JDK's own hook does at some point. */
  static final class StoppingServer {
    public static void main(String[] arguments) throws IOException {
      NettyDefaults.apply();
      Logs.toFile(Path.of(arguments[0]));
      Runtime.getRuntime()
          .addShutdownHook(
              new Thread(() -> {
                LogManager.getLogManager().reset();
                Logger.getLogger("dev.ashlar.Server").info("stopped");
              }));
    }
  }

  @Test
  void namesInMessagesAndExceptionsCannotForgeALine() {
    String name = "/a\nforged\u001b[2J";
    LogRecord failure = new LogRecord(Level.WARNING, name);
    failure.setThrown(new IllegalStateException(name, new IllegalStateException(name)));
    String text = new LogLineFormatter().format(failure);
    assertTrue(text.lines().noneMatch(line -> line.startsWith("forged")), text);
    assertTrue(text.contains("\n\tat ") && text.indexOf(0x1b) < 0, text);
  }

  @Test
  void journalLinesHaveThePriorityOfTheirMessage() {
    LogRecord failure = new LogRecord(Level.WARNING, "disk failed");
    failure.setLoggerName("dev.ashlar.Server");
    failure.setThrown(new IllegalStateException("cause"));
    JournalFormatter formatter = new JournalFormatter();
    List<String> lines = formatter.format(failure).lines().toList();
    assertTrue(
        lines.size() > 1 && lines.stream().allMatch(line -> line.startsWith("<4>")),
        lines.toString());
    failure.setLevel(Level.INFO);
    assertTrue(formatter.format(failure).startsWith("<6>"));
  }

  @Test
  void keepsLinesLoggedDuringShutdown(@TempDir Path dir) throws Exception {
    Path log = dir.resolve("server.log");
    List<String> command = JavaProcess.command(StoppingServer.class.getName());
    command.add(log.toString());
    Process process = new ProcessBuilder(command).start();
    try {
      assertTrue(process.waitFor(1, TimeUnit.MINUTES));
    } finally {
      process.destroyForcibly();
    }
    assertTrue(Files.readString(log).endsWith("Server: stopped\n"));
  }
}
