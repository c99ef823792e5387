package dev.ashlar.cli.internal.process;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The flags stand in three places that cannot share them; here they are held together. */
class JavaCommandTest {
  private static final Path ROOT = SourceTree.ROOT;

  @Test
  void flagsMatchTheParentPom() throws IOException {
    Matcher m =
        Pattern.compile("<jvm.flags>(.*?)</jvm.flags>", Pattern.DOTALL)
            .matcher(Files.readString(ROOT.resolve("pom.xml")));
    assertTrue(m.find());
    List<String> flags = new ArrayList<>(List.of(m.group(1).strip().split("\\s+", -1)));

    assertEquals(flags, JavaCommand.FLAGS);
  }

  @Test
  void flagsMatchTheStartScript() throws IOException {
    String script = Files.readString(ROOT.resolve("bin/ashlar"));
    for (String flag : JavaCommand.FLAGS) {
      assertTrue(script.contains(flag), flag);
    }
  }

  /** The compiler says nothing if there is no such class, and a put takes a third more CPU. */
  @Test
  void methodsNamedInTheStartScriptExist() throws Exception {
    String script = Files.readString(ROOT.resolve("bin/ashlar"));
    JavaCommand.LESS_INLINING.forEach(flag -> assertTrue(script.contains(flag), flag));
    JavaCommand.LATE_C2.forEach(flag -> assertTrue(script.contains(flag), flag));
    JavaCommand.GATEWAY.forEach(flag -> assertTrue(script.contains(flag), flag));
    assertTrue(script.contains(JavaCommand.EARLY_KERNELS));
    Matcher m = Pattern.compile("Scaling,([\\w.]+)\\*::").matcher(script);
    assertTrue(m.find());
    assertTrue(Class.forName("dev.ashlar.erasure.RowLoops").getName().startsWith(m.group(1)));
  }

  /** Runs the script with a program in place of java that tells its arguments. */
  @Test
  void serverAlwaysExitsWhenOutOfMemory(@TempDir Path dir) throws Exception {
    Files.createDirectories(dir.resolve("bin"));
    Files.writeString(dir.resolve("release"), "JAVA_VERSION=\"25\"\n");
    Files.writeString(dir.resolve("launcher.jar"), "");
    Path java = dir.resolve("bin/java");
    Files.writeString(java, "#!/bin/sh\necho \"$@\"\n");
    assertTrue(java.toFile().setExecutable(true));
    for (String command : List.of("master", "chunk-server", "up", "ls")) {
      ProcessBuilder script =
          new ProcessBuilder(ROOT.resolve("bin/ashlar").toString(), command)
              .redirectError(ProcessBuilder.Redirect.INHERIT);
      script.environment().put("ASHLAR_JAVA", dir.toString());
      script.environment().put("ASHLAR_LIB", dir.toString());
      Process run = script.start();
      String flags = new String(run.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      assertEquals(0, run.waitFor());
      assertEquals(!command.equals("ls"), flags.contains("-XX:+ExitOnOutOfMemoryError"), flags);
    }
  }
}
