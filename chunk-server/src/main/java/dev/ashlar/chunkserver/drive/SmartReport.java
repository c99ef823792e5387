package dev.ashlar.chunkserver.drive;

import dev.ashlar.protocol.internal.disk.Drive;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/**
 * What the JSON of smartctl says about an ATA, NVMe or SCSI drive.
 *
 * @param smart null if it has no verdict
 * @param problem why it has none; empty if the drive merely sleeps
 */
record SmartReport(Drive.@Nullable Smart smart, String problem) {
  private static final Pattern ASLEEP = Pattern.compile("Device is in .* mode.*");
  private static final int MAX_PROBLEM_LENGTH = 200;

  // Vendors reuse the numbers of ATA attributes, so smartctl's names identify them.
  private static final Set<String> PENDING =
      Set.of("Current_Pending_Sector", "Pending_Sector_Count");
  private static final Set<String> REALLOCATED =
      Set.of(
          "Reallocated_Sector_Ct",
          "Reallocated_Block_Count",
          "Reallocate_NAND_Blk_Cnt",
          "Realloc_Flash_Blocks_Ct",
          "Retired_Block_Count",
          "New_Bad_Blk_Count",
          "New_Bad_Block_Count",
          "Later_Bad_Block");
  private static final Set<String> UNCORRECTABLE =
      Set.of(
          "Offline_Uncorrectable",
          "Offline_UErr_Media_Scan",
          "Uncorrectable_Sector_Ct",
          "Uncorrectable_Sectors");
  private static final Set<String> MEDIA_ERRORS =
      Set.of(
          "Reported_Uncorrect",
          "Reported_Uncorr_Errors",
          "Reported_UE_Counts",
          "Uncorrectable_Error_Cnt",
          "Uncorrectable_ECC_Ct",
          "Uncorrectable_Err_Ct",
          "Uncor_Read_Error_Ct",
          "Total_Unc_NAND_Reads",
          "Total_Unc_Read_Failures");

  private static final String NVME = "nvme_smart_health_information_log/";
  private static final long NVME_TEMPERATURE_WARNING = 0x02;
  private static final long SCSI_WARNING = 0x0b;
  private static final long SCSI_TEMPERATURE_EXCEEDED = 0x01;

  // The limits in degrees Celsius for a drive that states none, or an implausible one.
  private static final long HARD_DISK_LIMIT = 60;
  private static final long SSD_LIMIT = 70;
  private static final long NVME_LIMIT = 85;
  private static final long LOWEST_LIMIT = 45;
  private static final long HIGHEST_TEMPERATURE = 125;

  /** The data of a resting drive is kept, but its temperature soon says nothing. */
  private static final Duration TEMPERATURE_VALID = Duration.ofHours(1);

  static SmartReport parse(String json, long nowMs) {
    SmartDocument report;
    try {
      report = SmartDocument.parse(json);
    } catch (JacksonException e) {
      return new SmartReport(null, "the output of smartctl is incomplete, or no JSON");
    }
    return report.text("smart_status/passed").isEmpty()
        ? new SmartReport(null, problem(report))
        : new SmartReport(summary(report, nowMs), "");
  }

  private static String problem(SmartDocument report) {
    List<SmartDocument> messages = report.series("smartctl/messages/", "string");
    if (messages.stream().anyMatch(each -> ASLEEP.matcher(each.text("string")).matches())) {
      return "";
    }
    if (report.text("smart_support/available").equals("false")) {
      return "the drive or its controller offers no SMART";
    }
    if (report.text("smart_support/enabled").equals("false")) {
      return "SMART is switched off in the drive; 'smartctl --smart=on' switches it on";
    }
    return messages.stream()
        .filter(each -> each.text("severity").equals("error"))
        .map(each -> each.text("string").replaceAll("[^ -~]", "").strip())
        .map(text -> text.substring(0, Math.min(text.length(), MAX_PROBLEM_LENGTH)))
        .filter(text -> !text.isEmpty())
        .findFirst()
        .orElse("smartctl got no verdict from the drive");
  }

  private static Drive.Smart summary(SmartDocument report, long nowMs) {
    List<SmartDocument> attributes = report.series("ata_smart_attributes/table/", "name");
    long warnings = report.number(NVME + "critical_warning");
    boolean scsiHeat =
        report.number("smart_status/scsi/asc") == SCSI_WARNING
            && report.number("smart_status/scsi/ascq") == SCSI_TEMPERATURE_EXCEEDED;
    boolean onlyHeat = scsiHeat || warnings == NVME_TEMPERATURE_WARNING;
    boolean failing = report.text("smart_status/passed").equals("false") && !onlyHeat;
    boolean overheated = scsiHeat || (warnings & NVME_TEMPERATURE_WARNING) != 0;
    for (SmartDocument attribute : attributes) {
      if (attribute.text("when_failed").equals("now")) {
        boolean aboutHeat = attribute.text("name").contains("Temperature");
        overheated |= aboutHeat;
        failing |= !aboutHeat && attribute.text("flags/prefailure").equals("true");
      }
    }
    long readMs = 1000 * report.number("local_time/time_t");
    long celsius = report.number("temperature/current");
    boolean current = readMs == 0 || nowMs - readMs < TEMPERATURE_VALID.toMillis();
    celsius = current && celsius <= HIGHEST_TEMPERATURE ? celsius : 0;
    return new Drive.Smart(
        failing,
        count(attributes, PENDING) + report.number("scsi_pending_defects/count"),
        count(attributes, REALLOCATED) + report.number("scsi_grown_defect_list"),
        wear(report, attributes),
        count(attributes, UNCORRECTABLE),
        count(attributes, MEDIA_ERRORS) + report.number(NVME + "media_errors") + scsiErrors(report),
        failedSelfTests(report),
        celsius,
        (current && overheated) || celsius >= temperatureLimit(report));
  }

  /** Some vendors keep other counters in the upper bytes of raw/value, so this reads the text. */
  private static long count(List<SmartDocument> attributes, Set<String> names) {
    return attributes.stream()
        .filter(attribute -> names.contains(attribute.text("name")))
        .mapToLong(attribute -> attribute.number("raw/string"))
        .max()
        .orElse(0);
  }

  private static long scsiErrors(SmartDocument report) {
    return Stream.of("read", "write", "verify")
        .mapToLong(
            kind -> report.number("scsi_error_counter_log/" + kind + "/total_uncorrected_errors"))
        .sum();
  }

  private static long wear(SmartDocument report, List<SmartDocument> attributes) {
    long standard =
        report.number(NVME + "percentage_used")
            + report.number("scsi_percentage_used_endurance_indicator")
            + report.series("ata_device_statistics/pages/", "number").stream()
                .filter(page -> page.number("number") == 7) // Solid State Device Statistics
                .flatMap(page -> page.series("table/", "offset").stream())
                .filter(entry -> entry.number("offset") == 8)
                .mapToLong(entry -> entry.number("value"))
                .sum();
    return report.number("rotation_rate") > 0
        ? 0
        : attributes.stream().mapToLong(AtaWear::percent).reduce(standard, Math::max);
  }

  /** As in smartctl, a failure is outdated once a later extended test has passed. */
  private static long failedSelfTests(SmartDocument report) {
    SmartDocument ata = report.at("ata_smart_self_test_log/standard");
    long nvme =
        report.series("nvme_self_test_log/table/", "self_test_result/value").stream()
            .takeWhile(test ->
                test.number("self_test_code/value") != 2
                    || test.number("self_test_result/value") != 0)
            .map(test -> test.number("self_test_result/value"))
            .filter(result -> result >= 5 && result <= 7)
            .count();
    long scsi =
        report.series("scsi_self_test_", "result/value").stream()
            .takeWhile(
                test -> test.number("code/value") % 4 != 2 || test.number("result/value") != 0)
            .map(test -> test.number("result/value"))
            .filter(result -> result >= 3 && result <= 7)
            .count();
    return Math.max(0, ata.number("error_count_total") - ata.number("error_count_outdated"))
        + nvme
        + scsi;
  }

  private static long temperatureLimit(SmartDocument report) {
    long usual =
        report.number("rotation_rate") > 0
            ? HARD_DISK_LIMIT
            : report.text(NVME + "critical_warning").isEmpty() ? SSD_LIMIT : NVME_LIMIT;
    return Stream.of("temperature/op_limit_max", "temperature/drive_trip")
        .map(report::number)
        .filter(limit -> limit >= LOWEST_LIMIT && limit <= HIGHEST_TEMPERATURE)
        .findFirst()
        .orElse(usual);
  }
}
