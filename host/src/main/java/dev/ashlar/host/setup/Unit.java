package dev.ashlar.host.setup;

import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;

/** What systemd knows about one of this host's services. */
record Unit(Host host, String name) {
  String property(String property) throws IOException {
    return host.output("systemctl", "show", "--value", "--property=" + property, name);
  }

  /** How often systemd has restarted it after a failure. */
  long restarts() throws IOException {
    return Long.parseLong(property("NRestarts"));
  }

  /** Whether systemd has given up on it, as after an error in its configuration. */
  boolean hasFailed() throws IOException {
    return property("ActiveState").equals("failed");
  }

  /** Quotes its last error in the journal, or says where to look. */
  String lastError() throws IOException {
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
