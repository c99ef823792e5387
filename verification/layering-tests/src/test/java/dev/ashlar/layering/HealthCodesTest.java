package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares the health codes with the manual's tables of errors and warnings. */
class HealthCodesTest {
  private static final Pattern ROW = Pattern.compile("^\\| ([A-Z_, ]+) \\|", Pattern.MULTILINE);

  @Test
  void manualExplainsEveryCodeOnceUnderItsSeverity() throws IOException {
    String page = Files.readString(Path.of("../../docs/reference/HEALTH-CODES.md"));
    int warnings = page.indexOf("## Warnings");
    assertEquals(codes(HealthReason.Severity.ERROR), documented(page.substring(0, warnings)));
    assertEquals(codes(HealthReason.Severity.WARN), documented(page.substring(warnings)));
  }

  private static List<String> codes(HealthReason.Severity severity) {
    return Stream.of(HealthCode.values())
        .filter(code -> code.severity() == severity)
        .map(HealthCode::name)
        .sorted()
        .toList();
  }

  private static List<String> documented(String section) {
    return ROW.matcher(section)
        .results()
        .flatMap(row -> Stream.of(row.group(1).split(", ")))
        .sorted()
        .toList();
  }
}
