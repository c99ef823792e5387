package dev.ashlar.cli.replication;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.site.SiteAccess;
import java.util.function.Consumer;

/** Gives the commands of replication their access to a cluster, and prints their notices. */
final class Sites {
  private Sites() {}

  static SiteAccess open(Invocation in, AshlarFileSystem fs) throws AshlarException {
    return open(fs, line -> say(in, line));
  }

  static SiteAccess open(AshlarFileSystem fs, Consumer<String> notices) throws AshlarException {
    return new SiteAccess(
        fs,
        RealWorld.INSTANCE,
        "ashlar replicate (pid " + ProcessHandle.current().pid() + ")",
        notices);
  }

  /** The first request to the other cluster, whose errors would name this one's option. */
  static SiteAccess openCopy(AshlarFileSystem there, Consumer<String> notices)
      throws AshlarException {
    try {
      return open(there, notices);
    } catch (AshlarException e) {
      throw new AshlarException(
          e.code(),
          "The cluster of the copy: "
              + String.valueOf(e.getMessage())
                  .replace("--credentials", "--to-credentials")
                  .replaceAll(" or (set )?ASHLAR_CREDENTIALS", ""),
          e);
    }
  }

  static void say(Invocation in, String line) {
    in.terminal().out().println(Terminal.harmless(line) + ".");
    in.terminal().out().flush();
  }
}
