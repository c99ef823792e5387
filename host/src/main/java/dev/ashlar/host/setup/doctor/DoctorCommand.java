package dev.ashlar.host.setup.doctor;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar doctor}: checks this host, and names a remedy for each problem. */
public final class DoctorCommand extends DescribedCommand {
  public DoctorCommand() {
    super(
        "doctor [--json]",
        "check this host's setup, and name the remedies",
        """
        Checks names, ports, clocks, versions, file systems, free space and credentials, and changes nothing.
        Before 'ashlar init' or 'join', it checks whether the host is ready for them. Exits with 1 if it finds a problem.
        It also advises on what a production cluster still lacks: notifications, SMART, snapshot schedules and a second
        site. Advice does not change the exit code. A host that has not joined a cluster gets the advice for the cluster
        in ASHLAR_CLUSTER.
        """,
        "ashlar doctor");
  }

  @Override
  public Options options() {
    return new Options().addOption(CommandOptions.flag("json", "print the findings as JSON"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    Host host = Host.LOCAL;
    in.operands(0, 0, "no operand");
    if (!host.machine.isSuperuser() && Files.exists(host.serverConfig)) {
      throw new FailedException(
          "Only root can check a server's files, so run this command as root");
    }
    List<HostChecks.Finding> findings = new HostChecks(host, in.terminal()).run();
    PrintStream out = in.terminal().out();
    if (in.has("json")) {
      out.println(Json.pretty(findings));
    } else {
      for (HostChecks.Finding finding : findings) {
        String text = finding.problem() + finding.advice();
        out.printf(
            "%-8s%s%n",
            !finding.ok() ? "PROBLEM" : text.isEmpty() ? "ok" : "advice",
            Terminal.harmless(finding.check() + (text.isEmpty() ? "" : ": " + text)));
        if (!finding.remedy().isEmpty()) {
          out.println("        remedy: " + Terminal.harmless(finding.remedy()));
        }
      }
    }
    return findings.stream().allMatch(HostChecks.Finding::ok) ? ExitCode.GOOD : ExitCode.FAILED;
  }
}
