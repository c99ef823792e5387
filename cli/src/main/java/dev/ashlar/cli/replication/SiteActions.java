package dev.ashlar.cli.replication;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.replication.site.SiteDrill;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** The actions of {@code ashlar replication} that need only one cluster, and no service. */
public record SiteActions(Invocation in) {

  /**
   * @param names the operands after the action
   */
  public int run(String action, List<String> names) throws UsageException, IOException {

    Consumer<String> notices = line -> Sites.say(in, line);
    try (Connection here = Connection.open(in)) {
      AshlarFileSystem fs = here.fs();
      switch (names.isEmpty() ? "list" : action) {
        case "list" -> new SiteStatus(fs, System.currentTimeMillis()).list(in);
        case "status" ->
            new SiteStatus(fs, System.currentTimeMillis()).status(in, names.getFirst());
        case "promote" -> PromoteCommand.promote(in, fs, names.getFirst(), true);
        default -> {
          if (in.has("end")) {
            SiteDrill.end(Sites.open(in, fs), names.getFirst(), notices);
          } else {
            SiteDrill.start(Sites.open(in, fs), names.getFirst(), notices);
          }
        }
      }
    }
    return ExitCode.GOOD;
  }
}
