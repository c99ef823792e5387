package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.process.Logs;
import dev.ashlar.linux.Programs;
import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Which of Ratis's messages reach a master's log. */
class RaftLoggingTest {
  static final class StoppingMaster {
    public static void main(String[] arguments) throws IOException {
      Logs.toFile(Path.of(arguments[0]));
      Logger ratis = LoggerFactory.getLogger(RaftServer.Division.class);
      ratis.error("Failed appendEntries", new ServerNotReadyException("current state is CLOSING"));
      ratis.error("Failed to write", new IOException("bad sector"));
    }
  }

  @Test
  void requestThatArrivesDuringAStopIsNoError(@TempDir Path dir) throws Exception {
    Path log = dir.resolve("master.log");
    List<String> command = JavaProcess.command(StoppingMaster.class.getName());
    command.add(log.toString());
    var _ = Programs.run(command).checked("java");
    String text = Files.readString(log);
    assertTrue(text.contains("bad sector") && !text.contains("CLOSING"), text);
  }
}
