package dev.ashlar.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.UnknownHostException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.junit.jupiter.api.Test;

/** Tests the command dispatcher: help, option parsing, error messages and exit codes. */
class ProgramTest {
  private final TestTerminal terminal = TestTerminal.create();

  /** The action of the command under test. */
  @FunctionalInterface
  private interface Body {
    int run(Invocation in) throws UsageException, IOException;
  }

  private record Probe(Body body) implements CliCommand {
    @Override
    public String name() {
      return "probe";
    }

    @Override
    public String summary() {
      return "try things";
    }

    @Override
    public String arguments() {
      return "[-x] THING";
    }

    @Override
    public Options options() {
      return new Options()
          .addOption("x", "extra", false, "more of it")
          .addOption(
              Option.builder().longOpt("cluster").hasArg().argName("WHERE").desc("where").get())
          .addOption(
              Option.builder().longOpt("count").hasArg().argName("N").desc("how many").get());
    }

    @Override
    public List<String> examples() {
      return List.of("ashlar probe it");
    }

    @Override
    public int run(Invocation in) throws UsageException, IOException {
      return body.run(in);
    }
  }

  private int run(Body body, String... arguments) {
    return new Program(
            List.of(new Program.Section("Probing", List.of(new Probe(body)))),
            terminal.terminal(),
            "9")
        .run(arguments);
  }

  private static final Body GOOD = in -> ExitCode.GOOD;

  @Test
  void printsHelpWithoutArguments() {
    assertEquals(ExitCode.GOOD, run(GOOD));
    assertTrue(terminal.out().contains("probe          try things"), terminal::out);
  }

  @Test
  void everyCommandHasHelpWithAnExample() {
    assertEquals(ExitCode.GOOD, run(GOOD, "probe", "--help"));
    assertTrue(terminal.out().contains("Usage: ashlar probe [-x] THING"), terminal::out);
    assertTrue(terminal.out().contains("Example:\n  ashlar probe it"), terminal::out);
    assertTrue(terminal.out().contains("--count N"), terminal::out);
  }

  @Test
  void acceptsOptionsBeforeAndAfterTheCommand() {
    Body body =
        in -> {
          assertEquals("here", in.text("cluster"));
          assertTrue(in.has("x"));
          assertEquals(List.of("a", "-", "-b"), in.operands());
          return ExitCode.GOOD;
        };
    assertEquals(
        ExitCode.GOOD, run(body, "--cluster", "here", "probe", "a", "-", "-x", "--", "-b"));
    assertEquals(ExitCode.GOOD, run(body, "probe", "a", "-", "-x", "--cluster=here", "--", "-b"));
  }

  @Test
  void wrongUsageIsOneSentenceWithAHint() {
    for (List<String> wrong :
        List.of(
            List.of("prob"),
            List.of("probe", "--nonsense"),
            List.of("probe", "--count"),
            List.of("probe", "--count", "1", "--count", "2"),
            List.of("--bad"),
            List.of("help", "me"))) {
      int before = terminal.err().length();
      assertEquals(ExitCode.USAGE, run(GOOD, wrong.toArray(String[]::new)), wrong::toString);
      String message = terminal.err().substring(before);
      assertEquals(1, message.lines().count(), message);
      assertTrue(message.contains("Try 'ashlar "), message);
    }
    assertTrue(terminal.err().contains("did you mean 'probe'?"), terminal::err);
  }

  @Test
  void shortHelpOptionCanStillBeAValue() {
    assertEquals(7, run(in -> in.text("cluster").equals("-h") ? 7 : 8, "probe", "--cluster", "-h"));
  }

  /** The units do not restart a service that exits with the code of a usage error. */
  @Test
  void serviceIsRestartedIfItsSettingsMayBecomeValid() {
    Body unresolved =
        in -> {
          throw new UsageException("The host is unknown", new UnknownHostException());
        };
    Program service =
        new Program(
            List.of(new Program.Section("Probing", List.of(new Probe(unresolved)))),
            TestTerminal.create(Map.of("ASHLAR_SERVICE", "1")).terminal(),
            "9");
    assertEquals(ExitCode.FAILED, service.run("probe"));
    assertEquals(ExitCode.USAGE, service.run("probe", "--nonsense"));
    assertEquals(ExitCode.USAGE, run(unresolved, "probe"));
  }

  @Test
  void namesThatAreNotUtf8ArePrintedAsTheirBytes() {
    String name = FileNames.fromBytes(new byte[] {'a', (byte) 0xff});
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (PrintStream out = new NameOutput(bytes)) {
      out.println(name);
      out.printf("%s é", name);
    }
    assertEquals("61ff0a61ff20c3a9", HexFormat.of().formatHex(bytes.toByteArray()));
  }

  @Test
  void numbersAreChecked() {
    Body body = in -> in.integer("count", 5, 1, 9);
    assertEquals(5, run(body, "probe"));
    assertEquals(7, run(body, "probe", "--count", "7"));
    assertEquals(ExitCode.USAGE, run(body, "probe", "--count", "10"));
    assertEquals(ExitCode.USAGE, run(body, "probe", "--count", "x"));
  }

  @Test
  void aFailureIsOneSentenceWithoutATrace() {
    Body body =
        in -> {
          throw new AshlarException(ErrorCode.NOT_FOUND, "There is no /x\u001b[2J\nhere");
        };
    assertEquals(ExitCode.FAILED, run(body, "probe"));
    assertEquals("ashlar probe: There is no /x\\u001b[2J\\u000ahere.\n", terminal.err());
  }

  private static int print(TestTerminal to, int code) {
    Body body =
        in -> {
          in.terminal().out().println("a list");
          return code;
        };
    return new Program(
            List.of(new Program.Section("Probing", List.of(new Probe(body)))), to.terminal(), "9")
        .run("probe");
  }

  @Test
  void outputThatCannotBeWrittenIsAFailure() {
    TestTerminal full = TestTerminal.failing("No space left on device");
    assertEquals(ExitCode.FAILED, print(full, ExitCode.GOOD));
    assertTrue(full.err().contains("No space left on device"), full::err);
    assertEquals(1, full.err().lines().count(), full::err);
    assertEquals(ExitCode.USAGE, print(full, ExitCode.USAGE));
  }

  @Test
  void brokenPipePrintsNoError() {
    TestTerminal head = TestTerminal.failing("Broken pipe");
    assertEquals(141, print(head, ExitCode.GOOD));
    assertEquals("", head.err());
  }

  @Test
  void anUnknownNameOfAnOptimizationIsRefused() {
    assertEquals(
        ExitCode.GOOD,
        print(
            TestTerminal.create(Map.of("ASHLAR_TUNING_OFF", "Write_Ahead, zero-ahead")),
            ExitCode.GOOD));
    TestTerminal typo = TestTerminal.create(Map.of("ASHLAR_TUNING_OFF", "coalescing,spares"));
    assertEquals(ExitCode.USAGE, print(typo, ExitCode.GOOD));
    assertTrue(typo.err().contains("unknown name 'spares': use write-ahead, "), typo.err());
  }

  @Test
  void anUnclearOverrideOfTheHardDiskProbeIsRefused() {
    TestTerminal terminal = TestTerminal.create(Map.of());
    System.setProperty("ashlar.hardDisks", "yes");
    try {
      assertEquals(ExitCode.USAGE, print(terminal, ExitCode.GOOD));
    } finally {
      System.clearProperty("ashlar.hardDisks");
    }
    assertEquals("ashlar: -Dashlar.hardDisks is 'yes': use true or false.\n", terminal.err());
  }

  @Test
  void debugModePrintsTheStackTrace() {
    TestTerminal debug = TestTerminal.create(Map.of("ASHLAR_DEBUG", "1"));
    Body body =
        in -> {
          throw new IllegalStateException("bug");
        };
    new Program(
            List.of(new Program.Section("Probing", List.of(new Probe(body)))),
            debug.terminal(),
            "9")
        .run("probe");
    assertTrue(debug.err().contains("at dev.ashlar.cli.ProgramTest"), debug::err);
    assertEquals(ExitCode.FAILED, run(body, "probe"));
    assertFalse(terminal.err().contains("\tat "), terminal::err);
  }
}
