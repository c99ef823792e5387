package dev.ashlar.cli.status;

import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.HealthReport.Tolerance;

/** Words how many further failures the cluster survives. */
public final class ToleranceText {
  private ToleranceText() {}

  /** Completes the phrase "tolerates ..." for disks and hosts alone. */
  public static String ofHardware(int disks, int hosts) {
    if (disks == 0) {
      return "no further loss of a disk or host";
    }
    return "the loss of "
        + Plural.of(disks, "disk")
        + (hosts == 0 ? ", but not of a host" : " or " + Plural.of(hosts, "host"));
  }

  /**
   * Completes the phrase "tolerates ...". It names failure domains only if they differ from hosts.
   */
  public static String of(Tolerance tolerance) {
    String masters =
        tolerance.masters() == 0
            ? "no master may fail"
            : Plural.of(tolerance.masters(), "master") + " may fail";
    String data = ofHardware(tolerance.disks(), tolerance.hosts());
    if (tolerance.disks() == 0 || tolerance.hosts() == 0) {
      return data + "; " + masters;
    }
    if (tolerance.domains() == 0) {
      data += ", but not of a failure domain";
    } else if (tolerance.domains() != tolerance.hosts()) {
      data += " or " + Plural.of(tolerance.domains(), "failure domain");
    }
    return data + "; " + masters;
  }
}
