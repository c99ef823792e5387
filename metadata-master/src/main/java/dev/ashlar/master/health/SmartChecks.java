package dev.ashlar.master.health;

import dev.ashlar.master.state.table.SmartAcceptanceRow.Accepted;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Derives warnings from the SMART data of a drive. */
public final class SmartChecks {
  private static final int WORN_OUT_PERCENT = 90;

  /** Wear and temperature creep, so only this many percent or degrees more count as worse. */
  private static final int STEP = 5;

  private SmartChecks() {}

  /**
   * @param finding completes a sentence about the drive
   * @param figures measure how bad it is
   */
  public record Warning(Drive drive, HealthCode code, String finding, long... figures) {
    /** Covers this warning until it gets worse. */
    public Accepted acceptance() {
      long margin =
          code == HealthCode.SMART_HOT || code == HealthCode.SMART_WORN_OUT ? STEP - 1 : 0;
      return Accepted.of(drive, code.name(), Arrays.stream(figures).map(n -> n + margin).toArray());
    }

    public boolean isCoveredBy(Accepted accepted) {
      return accepted.isAbout(drive, code.name())
          && accepted.figures().length == figures.length
          && IntStream.range(0, figures.length).allMatch(i -> figures[i] <= accepted.figures()[i]);
    }

    /**
     * @param replacement gives the {@link DriveRemedy}
     */
    public Problem problem(String diskName, long disk, Supplier<String> replacement) {
      String remedy =
          switch (code) {
            case SMART_HOT -> "Check the fans and the airflow of its host";
            case SMART_UNREADABLE ->
                "Install smartmontools 7 or later on its host, and see 'systemctl status ashlar-smart.timer' and %s there"
                    .formatted(ShellWords.command("smartctl --all %s", drive.device()));
            default -> replacement.get();
          };
      return Problem.of(
              code,
              "The drive %s of disk %s %s".formatted(drive.describe(), diskName, finding),
              "%s. To accept this until it gets worse, run %s"
                  .formatted(
                      remedy,
                      ShellWords.command("ashlar acknowledge %s %s", code, DiskName.id(disk))))
          .about(DiskName.id(disk));
    }
  }

  public static List<Warning> warnings(Drive drive) {
    List<Warning> all = new ArrayList<>();
    if (!drive.smartProblem().isEmpty()) {
      all.add(
          new Warning(
              drive,
              HealthCode.SMART_UNREADABLE,
              "is not monitored, because its SMART data cannot be read: " + drive.smartProblem()));
    }
    Drive.Smart smart = drive.smart();
    if (smart == null) {
      return all;
    }
    if (smart.failing()) {
      all.add(new Warning(drive, HealthCode.SMART_FAILING, "reports that it is failing"));
    }
    long[] sectors = {
      smart.pendingSectors(), smart.uncorrectableSectors(), smart.reallocatedSectors()
    };
    if (Arrays.stream(sectors).anyMatch(count -> count > 0)) {
      String finding =
          "has %d pending, %d uncorrectable and %d reallocated sectors"
              .formatted(sectors[0], sectors[1], sectors[2]);
      all.add(new Warning(drive, HealthCode.SMART_BAD_SECTORS, finding, sectors));
    }
    if (smart.mediaErrors() > 0) {
      String finding =
          "has had " + Plural.of(smart.mediaErrors(), "error") + " that it could not correct";
      all.add(new Warning(drive, HealthCode.SMART_MEDIA_ERRORS, finding, smart.mediaErrors()));
    }
    if (smart.failedSelfTests() > 0) {
      String finding = "has failed " + Plural.of(smart.failedSelfTests(), "self-test");
      all.add(
          new Warning(drive, HealthCode.SMART_SELF_TEST_FAILED, finding, smart.failedSelfTests()));
    }
    if (smart.wornPercent() >= WORN_OUT_PERCENT) {
      String finding = "has used " + smart.wornPercent() + "% of its rated endurance";
      all.add(new Warning(drive, HealthCode.SMART_WORN_OUT, finding, smart.wornPercent()));
    }
    if (smart.tooHot()) {
      String finding =
          "is outside its temperature range, at " + smart.celsius() + " degrees Celsius";
      all.add(new Warning(drive, HealthCode.SMART_HOT, finding, smart.celsius()));
    }
    return all;
  }

  /**
   * Lowers an acknowledgement to figures that have improved, so that it hides no new fault.
   *
   * @param drive as its server has just reported it
   * @return empty if its warning has gone
   */
  public static Optional<Accepted> tighten(Accepted accepted, Drive drive) {
    // The temperature rises and falls every day.
    if (accepted.code().equals(HealthCode.SMART_HOT.name()) || drive.smart() == null) {
      return Optional.of(accepted);
    }
    return warnings(drive).stream()
        .filter(warning -> warning.code.name().equals(accepted.code()))
        .findAny()
        .map(warning -> {
          long[] now = warning.acceptance().figures();
          long[] lowest = accepted.figures().clone();
          for (int i = 0; i < Math.min(now.length, lowest.length); i++) {
            lowest[i] = Math.min(lowest[i], now[i]);
          }
          return Accepted.of(drive, accepted.code(), lowest);
        });
  }
}
