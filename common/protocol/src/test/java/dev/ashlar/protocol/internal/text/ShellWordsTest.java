package dev.ashlar.protocol.internal.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ShellWordsTest {
  @Test
  void plainCommandStandsInQuotes() {
    assertEquals("'ashlar mkdir -p /a/b'", ShellWords.command("ashlar mkdir -p %s", "/a/b"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"/a b", "/;echo run;", "/it's", "/$(echo run)", "/a\nb", "/)", "/%s", ""})
  void nameStaysOneWordWhenTheCommandIsPastedWithOrWithoutItsMarks(String name, @TempDir Path dir)
      throws IOException {
    String command = ShellWords.command("printf [%%s] %s", name);
    for (String pasted : new String[] {command, command.substring(1, command.length() - 1)}) {
      Process shell = new ProcessBuilder("bash", "-c", pasted).directory(dir.toFile()).start();
      assertEquals("[" + name + "]", new String(shell.getInputStream().readAllBytes(), UTF_8));
    }
  }
}
