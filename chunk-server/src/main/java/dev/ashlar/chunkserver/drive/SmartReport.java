package dev.ashlar.chunkserver.drive;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import dev.ashlar.protocol.internal.Drive;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads the JSON of smartctl for an ATA, NVMe or SCSI drive. */
final class SmartReport {
  private static final Pattern LEADING_NUMBER = Pattern.compile("\\d{1,18}");

  // Vendors reuse the numbers of ATA attributes, so smartctl's names identify them.
  private static final Set<String> REALLOCATED =
      Set.of("Reallocated_Sector_Ct", "Reallocate_NAND_Blk_Cnt", "Retired_Block_Count");

  /** Their normalized value is the percentage of an SSD's endurance that is left. */
  private static final Set<String> LIFE_LEFT =
      Set.of(
          "Media_Wearout_Indicator",
          "Percent_Lifetime_Remain",
          "SSD_Life_Left",
          "Wear_Leveling_Count");

  /** The scalars of the document, by JSON pointer. */
  private final Map<String, String> values = new HashMap<>();

  private SmartReport() {}

  /** Returns null if there is no verdict, as for a drive that is asleep or has no SMART. */
  static Drive.@Nullable Smart parse(String json) {
    if (json.isEmpty()) {
      return null; // without loading the parser
    }
    SmartReport report = new SmartReport();
    try (JsonParser in = new JsonFactory().createParser(json)) {
      for (JsonToken token = in.nextToken(); token != null; token = in.nextToken()) {
        if (token.isScalarValue()) {
          report.values.put(in.getParsingContext().pathAsPointer().toString(), in.getText());
        }
      }
    } catch (IOException e) {
      return null; // smartctl was stopped by its timeout
    }
    return report.summary();
  }

  private Drive.@Nullable Smart summary() {
    String passed = values.get("/smart_status/passed");
    if (passed == null) {
      return null;
    }
    long pending = 0;
    long reallocated = number("/scsi_grown_defect_list");
    long worn =
        Math.max(
            number("/nvme_smart_health_information_log/percentage_used"),
            number("/scsi_percentage_used_endurance_indicator"));
    for (int i = 0; values.containsKey(attribute(i, "name")); i++) {
      String name = values.get(attribute(i, "name"));
      // Some vendors keep other counters in the upper bytes of raw/value.
      long raw = number(attribute(i, "raw/string"));
      long left = number(attribute(i, "value"));
      if ("SSD_Life_Left".equals(name) && raw <= 100) {
        left = Math.max(left, raw); // some firmware has the percentage only in the raw value
      }
      if ("Current_Pending_Sector".equals(name)) {
        pending = raw;
      } else if (REALLOCATED.contains(name)) {
        reallocated = raw;
      } else if (LIFE_LEFT.contains(name) && left > 0) { // 0 if it is not implemented
        worn = Math.max(worn, 100 - left);
      }
    }
    return new Drive.Smart(passed.equals("false"), pending, reallocated, worn);
  }

  private static String attribute(int index, String field) {
    return "/ata_smart_attributes/table/" + index + "/" + field;
  }

  private long number(String pointer) {
    Matcher digits = LEADING_NUMBER.matcher(values.getOrDefault(pointer, ""));
    return digits.lookingAt() ? Long.parseLong(digits.group()) : 0;
  }
}
