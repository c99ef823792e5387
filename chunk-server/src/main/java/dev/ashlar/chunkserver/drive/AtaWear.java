package dev.ashlar.chunkserver.drive;

import java.util.regex.Pattern;

/**
 * Reads the wear of a SATA SSD from an attribute. No standard covers attributes: the names are
 * those of smartctl's drive database, and firmware differs in where the percentage is.
 */
final class AtaWear {
  private static final Pattern LIFE_USED = Pattern.compile(".*Life(time)?_Used%?");
  private static final Pattern LIFE_LEFT =
      Pattern.compile(
          "(?!Sys_).*(Life(time)?_?(Left|Remain)|Remaining_Life).*"
              + "|Media_Wearout_Indicator|Wear_Leveling_Count");

  private static final int SANDISK_WEAR = 230;
  private static final int MICRON_LIFE = 202;

  private AtaWear() {}

  private static boolean isAboutWear(String name) {
    return LIFE_USED.matcher(name).matches() || LIFE_LEFT.matcher(name).matches();
  }

  /** The used percentage of the endurance, or 0 if the attribute does not tell it. */
  static long percent(SmartDocument attribute) {
    String name = attribute.text("name");
    long id = attribute.number("id");
    long value = attribute.number("value");
    long raw = attribute.number("raw/value");
    if (!isAboutWear(name)) {
      return 0;
    }
    if (id == SANDISK_WEAR) {
      // Its normalized value counts up, or stays at 100. The outer words are percent and
      // hundredths.
      return Math.max(raw >> 40 & 0xff, raw >> 8 & 0xff);
    }
    boolean valueIsPercent = value >= 1 && value <= 100;
    if (LIFE_USED.matcher(name).matches() || (id == MICRON_LIFE && !valueIsPercent)) {
      if (raw >= 1 && raw <= 255) {
        return raw;
      }
    } else if (hasLifeInRawValue(attribute) && raw >= 1 && raw <= 100) {
      return 100 - raw;
    }
    if (value == 0 && attribute.text("when_failed").equals("now")) {
      return 100; // without a failure, 0 means that it is not implemented
    }
    return valueIsPercent ? 100 - value : 0;
  }

  /**
   * Phison and Silicon Motion controllers keep the remaining life in the raw value. Their
   * normalized value counts down, counts up or stays at 100, and has no threshold.
   */
  private static boolean hasLifeInRawValue(SmartDocument attribute) {
    String name = attribute.text("name");
    return name.contains("Life")
        && attribute.number("id") != MICRON_LIFE
        && attribute.number("thresh") == 0
        && (attribute.number("value") == 100 || name.equals("SSD_Life_Left"));
  }
}
