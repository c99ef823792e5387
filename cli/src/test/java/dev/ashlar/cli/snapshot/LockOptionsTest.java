package dev.ashlar.cli.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;
import org.junit.jupiter.api.Test;

class LockOptionsTest {
  private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

  private Invocation lock(String text) throws ParseException {
    PrintStream err = new PrintStream(errors, true, StandardCharsets.UTF_8);
    return new Invocation(
        new DefaultParser()
            .parse(
                new Options().addOption(LockOptions.lockOption()), new String[] {"--lock", text}),
        new Terminal(System.in, err, Channels.newChannel(err), err, false, false, Map.of()));
  }

  @Test
  void onlyABareMIsRefused() throws Exception {
    assertEquals(Duration.ofMinutes(12), LockOptions.lock(lock("12min")));
    assertEquals(Duration.ofMinutes(90), LockOptions.lock(lock("1h30m")));
    assertEquals(0, errors.size());
    assertThrows(UsageException.class, () -> LockOptions.setting(lock("12m")));
  }

  @Test
  void dateIsTheEndOfALockButNotOfASetting() throws Exception {
    for (String date : List.of("2200-01-31", "2200-01-31T02:00+02:00")) {
      Duration term = LockOptions.lock(lock(date));
      assertEquals(
          Instant.parse("2200-01-31T00:00:00Z"),
          Instant.now().plus(term).truncatedTo(ChronoUnit.HOURS));
      assertThrows(UsageException.class, () -> LockOptions.setting(lock(date)));
    }
    for (String bad : List.of("2001-01-31", "2200-02-30", "2200-01-31T12:00", "6M")) {
      assertThrows(UsageException.class, () -> LockOptions.lock(lock(bad)), bad);
    }
  }
}
