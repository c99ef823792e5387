package dev.ashlar.cli.admin;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import org.apache.commons.cli.Options;

/** {@code ashlar acknowledge}: accepts a deliberate lack of redundancy, or a SMART warning. */
public final class AcknowledgeCommand extends DescribedCommand {
  public AcknowledgeCommand() {
    super(
        "acknowledge CODE [PATH|DISK] [--undo]",
        "silence a health warning about a deliberate lack of redundancy, or about SMART data",
        """
        CODE is the code of a warning in 'ashlar health', which also lists the warnings that were acknowledged.

        NO_REDUNDANCY needs the PATH of the data that may have a single copy. The failure tolerance that health reports
        then covers only the other data.
        DATA_NOT_COPIED takes a PATH. Without a PATH, it applies to all paths that the warning names now.
        A SMART warning takes a DISK, named as for 'ashlar disk'. Without a DISK, it applies to all disks that have
        the warning now. The warning returns if the drive gets worse.
        HOST_LOSS_NOT_SURVIVED, DOMAIN_LOSS_NOT_SURVIVED, MASTERS_NOT_REDUNDANT and DISK_LOSS_NOT_ABSORBED take no
        operand, and do not change the reported tolerance. Their acknowledgement ends a minute after the warning has gone.
        """,
        "ashlar acknowledge NO_REDUNDANCY /scratch",
        "ashlar acknowledge SMART_BAD_SECTORS 7c6a8272");
  }

  @Override
  public Options options() {
    return ClusterOptions.all().addOption(CommandOptions.flag("undo", "turn the warning on again"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(1, 2, "CODE [PATH|DISK]");
    String code = operands.getFirst().toUpperCase(Locale.ROOT);
    String subject = operands.size() == 1 ? "" : operands.getLast();
    boolean isPath = operands.size() == 2 && !Acknowledgement.SMART_CODES.contains(code);
    Acknowledgement known =
        new Acknowledgement(
            code, isPath ? Paths.normalize(CommandOptions.remote(subject)) : subject);
    if (!known.fault().isEmpty()) {
      throw new UsageException(known.fault());
    }
    try (Connection connection = Connection.open(in)) {
      if (isPath && !in.has("undo")) {
        var _ = connection.fs().resolve(known.path()); // a typing error would silence nothing
      }
      if (known.isAboutDrives() && !subject.isEmpty()) {
        known = new Acknowledgement(code, DiskOperand.resolve(subject, connection.fs().admin()));
      }
      var _ =
          connection
              .fs()
              .admin()
              .monitor(new AlertRequest.Acknowledge(known, in.has("undo")), MasterReply.Done.class);
      in.terminal()
          .out()
          .println(
              "Health "
                  + (in.has("undo") ? "warns again about " : "no longer warns about ")
                  + in.terminal().printable(known.describe())
                  + (known.isAboutDrives() && !in.has("undo") ? ", until it gets worse." : "."));
      return ExitCode.GOOD;
    }
  }
}
