package dev.ashlar.cli.sync;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.cli.UsageException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FilterTest {
  @ParameterizedTest
  @CsvSource({
    "*.tmp, /d/a.tmp, true",
    "*.tmp, /a.tmp/, true",
    "*.tmp, /a.tmpx, false",
    "a, /ba, false",
    "/a, /a, true",
    "/a, /d/a, false",
    "cache/, /d/cache/, true",
    "cache/, /d/cache, false",
    "d/*, /x/d/a, true",
    "d/*, /d/, false",
    "/d/*.o, /d/e/a.o, false",
    "/d/**.o, /d/e/a.o, true",
    "**/.env, /.env, true",
    "**/.env, /d/.env, true",
    "**/.env, /d.env, false",
    "cache/***, /cache/, true",
    "- a, /a, true",
    "f[[:digit:]x], /f1, true",
    "f[[:digit:]], /fd, false",
    "[![:upper:]], /a, true",
    "a?, /ab, true",
    "[a-c], /b, true",
    "[!a-c], /b, false",
    "\\*, /a, false",
    "a[, /a[, true",
    "(a, /(a, true"
  })
  void matchesAsRsyncDoes(String pattern, String path, boolean matches) throws UsageException {
    Filter filter = new Filter();
    filter.add(pattern, false);
    assertEquals(matches, filter.excludes(path.replaceFirst("/$", ""), path.endsWith("/")));
  }

  @Test
  void unsupportedPatternIsAUsageError() {
    for (String pattern : List.of("[z-a]", "[[:word1:]]")) {
      assertThrows(UsageException.class, () -> new Filter().add(pattern, false), pattern);
    }
  }
}
