package dev.ashlar.chunkserver.drive;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.disk.Drive.Smart;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reports in the form that smartctl 7 writes. */
final class SmartReportTest {
  private static Smart parse(boolean passed, String fields) {
    return report("{'smart_status': {'passed': " + passed + "}, " + fields + "}").smart();
  }

  private static SmartReport report(String json) {
    return SmartReport.parse(json.replace('\'', '"'), 10_000_000);
  }

  private static Smart ata(String... attributes) {
    return parse(
        true, "\"ata_smart_attributes\": {\"table\": [" + String.join(",", attributes) + "]}");
  }

  private static String attribute(String name, int value, String raw) {
    return """
    {"name": "%s", "value": %s, "flags": {"value": 51}, "raw": {"value": 281474976710664, "string": "%s"}}
    """
        .formatted(name, value, raw);
  }

  @Test
  void readsTheSectorsOfAnAtaDisk() {
    assertEquals(
        new Smart(false, 3, 8, 0),
        ata(
            attribute("Raw_Read_Error_Rate", 6, "912345"),
            attribute("Reallocated_Sector_Ct", 99, "8 (1 0)"),
            attribute("Current_Pending_Sector", 100, "3")));
  }

  @ParameterizedTest
  @CsvSource({
    "177, Wear_Leveling_Count, 4, 0, 2900, '', 96",
    "177, Wear_Leveling_Count, 100, 0, 14, '', 0",
    "173, Wear_Leveling_Count, 0, 0, 0, '', 0",
    "233, Media_Wearout_Indicator, 15, 0, 0, '', 85",
    "233, Media_Wearout_Indicator, 200, 0, 0, '', 0",
    "230, Media_Wearout_Indicator, 1, 0, 0x010600140106, '', 1",
    "230, Media_Wearout_Indicator, 93, 0, 0x5d0600145d06, '', 93",
    "230, Media_Wearout_Indicator, 100, 0, 0x5b101e285b10, '', 91",
    "231, SSD_Life_Left, 4, 0, 96, '', 4",
    "231, SSD_Life_Left, 96, 0, 4, '', 96",
    "231, SSD_Life_Left, 100, 0, 70, '', 30",
    "231, SSD_Life_Left, 97, 0, 0, '', 3",
    "231, SSD_Life_Left, 100, 11, 1, '', 0",
    "169, Remaining_Lifetime_Perc, 100, 0, 8, '', 92",
    "202, Percent_Lifetime_Remain, 99, 0, 1, '', 1",
    "202, Percent_Lifetime_Remain, 80, 1, 80, '', 20",
    "202, Percent_Lifetime_Remain, 0, 1, 100, now, 100",
    "202, Percent_Lifetime_Remain, 0, 1, 0, now, 100",
    "202, Percent_Lifetime_Remain, 250, 1, 106, '', 106",
    "202, Percent_Lifetime_Used, 7, 0, 93, '', 93",
    "245, DriveLife_Used%, 100, 0, 95, '', 95",
    "245, Percent_Life_Remaining, 9, 1, 9, '', 91",
    "241, Lifetime_Writes_GiB, 1, 0, 5, '', 0",
    "226, Workld_Media_Wear_Indic, 1, 0, 5, '', 0"
  })
  void readsTheWearOfAnAtaSsd(
      int id, String name, int value, int threshold, String raw, String failed, long worn) {
    String attribute =
        "{'id': %d, 'name': '%s', 'value': %d, 'thresh': %d, 'when_failed': '%s', 'raw': {'value': %d}}"
            .formatted(id, name, value, threshold, failed, Long.decode(raw));
    assertEquals(new Smart(false, 0, 0, worn), ata(attribute));
  }

  @Test
  void readsTheStandardWearOfAnAtaSsd() {
    String pages =
        """
        'ata_device_statistics': {'pages': [{'number': 5, 'table': [{'offset': 8, 'value': 33}]},
          {'number': 7, 'table': [{'offset': 8, 'value': 94}]}]}
        """;
    assertEquals(94, parse(true, pages).wornPercent());
  }

  @Test
  void readsErrorsThatTheDriveCouldNotCorrect() {
    assertEquals(
        new Smart(false, 0, 0, 0, 5, 2, 0, 0, false),
        ata(
            attribute("Reported_Uncorrect", 98, "2"),
            attribute("Current_Pending_ECC_Cnt", 100, "1"),
            attribute("Offline_Uncorrectable", 100, "5")));
    assertEquals(
        7, parse(true, "'nvme_smart_health_information_log': {'media_errors': 7}").mediaErrors());
    String scsi =
        """
        'scsi_pending_defects': {'count': 4}, 'scsi_error_counter_log': {
          'read': {'total_errors_corrected': 900, 'total_uncorrected_errors': 2},
          'verify': {'total_uncorrected_errors': 1}}
        """;
    assertEquals(new Smart(false, 4, 0, 0, 0, 3, 0, 0, false), parse(true, scsi));
  }

  @Test
  void failedSelfTestCountsUntilAnExtendedOnePasses() {
    String ata =
        "'ata_smart_self_test_log': {'standard': {'error_count_total': 3, 'error_count_outdated': 1}}";
    assertEquals(2, parse(true, ata).failedSelfTests());
    // Newest first: a short one passed, one failed, one was aborted, an extended one passed, one
    // failed.
    int[][] tests = {{1, 0}, {1, 7}, {2, 1}, {2, 0}, {2, 7}};
    List<String> nvme = new ArrayList<>();
    List<String> scsi = new ArrayList<>();
    for (int[] test : tests) {
      nvme.add(
          "{'self_test_code': {'value': %d}, 'self_test_result': {'value': %d}}"
              .formatted(test[0], test[1]));
      scsi.add(
          "'scsi_self_test_%d': {'code': {'value': %d}, 'result': {'value': %d}}"
              .formatted(scsi.size(), test[0], test[1]));
    }
    assertEquals(1, parse(true, "'nvme_self_test_log': {'table': " + nvme + "}").failedSelfTests());
    assertEquals(1, parse(true, String.join(",", scsi)).failedSelfTests());
  }

  @Test
  void temperatureIsComparedWithTheDrivesOwnLimit() {
    assertFalse(
        parse(true, "'rotation_rate': 7200, 'temperature': {'current': 59, 'drive_trip': 0}")
            .tooHot());
    assertTrue(parse(true, "'rotation_rate': 7200, 'temperature': {'current': 60}").tooHot());
    assertTrue(parse(true, "'temperature': {'current': 56, 'op_limit_max': 55}").tooHot());
    assertFalse(parse(true, "'rotation_rate': 0, 'temperature': {'current': 65}").tooHot());
    assertEquals(
        new Smart(false, 0, 0, 0),
        parse(true, "'local_time': {'time_t': 1}, 'temperature': {'current': 90}"),
        "read before the drive came to rest");
    String nvme =
        "'temperature': {'current': 76}, 'nvme_smart_health_information_log': {'critical_warning': ";
    assertEquals(new Smart(false, 0, 0, 0, 0, 0, 0, 76, true), parse(false, nvme + "2}"));
    assertTrue(parse(false, nvme + "3}").failing());
  }

  @Test
  void scsiWarningAboutHeatIsNoFailure() {
    String status = "{'smart_status': {'passed': false, 'scsi': {'asc': %d, 'ascq': %d}}}";
    assertEquals(
        new Smart(false, 0, 0, 0, 0, 0, 0, 0, true), report(status.formatted(0x0b, 1)).smart());
    assertTrue(report(status.formatted(0x0b, 3)).smart().failing(), "a self-test failed");
    assertTrue(report(status.formatted(0x5d, 1)).smart().failing(), "a failure is predicted");
  }

  @Test
  void attributeThatPredictsAFailureOverridesTheVerdict() {
    String attribute = "{'name': '%s', 'when_failed': '%s', 'flags': {'prefailure': %s}}";
    assertTrue(ata(attribute.formatted("Helium_Level", "now", true)).failing());
    assertFalse(ata(attribute.formatted("Helium_Level", "past", true)).failing());
    assertTrue(ata(attribute.formatted("Airflow_Temperature_Cel", "now", false)).tooHot());
  }

  @Test
  void readsNvmeAndScsi() {
    assertEquals(
        new Smart(true, 0, 0, 104),
        parse(false, "\"nvme_smart_health_information_log\": {\"percentage_used\": 104}"));
    assertEquals(
        new Smart(false, 0, 12, 7),
        parse(
            true,
            "\"scsi_grown_defect_list\": 12, \"scsi_percentage_used_endurance_indicator\": 7"));
  }

  @Test
  void reportWithoutVerdictSaysWhy() {
    Map.of(
            "{'smartctl': {'exit_status': 2}}", "smartctl got no verdict from the drive",
            "{'smart_status': {'passed': true}, 'ata_smart_attr",
                "the output of smartctl is incomplete, or no JSON",
            "{'smart_support': {'available': false}}",
                "the drive or its controller offers no SMART",
            "{'smartctl': {'messages': [{'string': 'Permission denied', 'severity': 'error'}]}}",
                "Permission denied",
            "{'smartctl': {'messages': [{'string': 'Device is in SLEEP mode, exit(2)'}]}}", "")
        .forEach((json, problem) -> assertEquals(new SmartReport(null, problem), report(json)));
  }
}
