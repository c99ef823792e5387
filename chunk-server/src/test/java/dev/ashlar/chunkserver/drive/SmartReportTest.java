package dev.ashlar.chunkserver.drive;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.protocol.internal.Drive.Smart;
import org.junit.jupiter.api.Test;

/** Reports in the form that smartctl 7 writes. */
final class SmartReportTest {
  private static Smart parse(boolean passed, String fields) {
    return SmartReport.parse("{\"smart_status\": {\"passed\": " + passed + "}, " + fields + "}");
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

  @Test
  void readsTheWearOfAnAtaSsd() {
    assertEquals(new Smart(false, 0, 0, 96), ata(attribute("Wear_Leveling_Count", 4, "2900")));
    assertEquals(new Smart(false, 0, 0, 4), ata(attribute("SSD_Life_Left", 4, "96")));
    assertEquals(new Smart(false, 0, 0, 0), ata(attribute("Media_Wearout_Indicator", 200, "0")));
    assertEquals(new Smart(false, 0, 0, 0), ata(attribute("Wear_Leveling_Count", 0, "0")));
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
  void reportWithoutVerdictSaysNothing() {
    assertNull(SmartReport.parse("{\"smartctl\": {\"exit_status\": 2}}"));
    assertNull(SmartReport.parse("{\"smart_status\": {\"passed\": true}, \"ata_smart_attr"));
    assertNull(SmartReport.parse("=======> UNRECOGNIZED OPTION: json"));
    assertNull(SmartReport.parse(""));
  }
}
