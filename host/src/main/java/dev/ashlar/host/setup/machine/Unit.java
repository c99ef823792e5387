package dev.ashlar.host.setup.machine;

import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;

/** What systemd knows about one of this host's services. */
public record Unit(Host host, String name) {
  public String property(String property) throws IOException {
    return host.output("systemctl", "show", "--value", "--property=" + property, name);
  }

  /** How often systemd has restarted it after a failure. */
  public long restarts() throws IOException {
    return Long.parseLong(property("NRestarts"));
  }

  /** Whether systemd has given up on it, as after an error in its configuration. */
  public boolean hasFailed() throws IOException {
    return property("ActiveState").equals("failed");
  }

  /** Quotes its last error in the journal, or says where to look. */
  public String lastError() throws IOException {
    return host.output(
            "journalctl",
            "--boot",
            "--quiet",
            "--output=cat",
            "--priority=err",
            "--lines=200",
            "_SYSTEMD_UNIT=" + name)
        .lines()
        .filter(line -> line.matches("(ashlar|\\S+ ERROR ).*"))
        .reduce((_, later) -> later)
        .map(line -> "its last error was: " + line)
        .orElse("see " + ShellWords.command("journalctl -u %s", name));
  }
}
