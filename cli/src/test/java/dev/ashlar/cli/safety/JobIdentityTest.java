package dev.ashlar.cli.safety;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.TestTerminal;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JobIdentityTest {
  /** The words are the working directory, the command, and its arguments. */
  private static long of(String line, boolean typed) throws ParseException {
    String[] words = line.split(" ", 3);
    Options options =
        new Options().addOption(null, "delete", false, "").addOption(null, "exclude", true, "");
    var parsed = new DefaultParser().parse(options, words[2].split(" ", -1));
    return JobIdentity.of(
        words[1], new Invocation(parsed, TestTerminal.create().terminal()), words[0], typed);
  }

  @ParameterizedTest
  @CsvSource({
    "/ rm /builds/17, / rm /builds/1800, true",
    "/ rm /ci/9f86d081, / rm /ci/e3b0c442, true",
    "/ sync /dump/2027-01-09 :/d --delete, / sync /dump/2027-02-10 :/d --delete, true",
    "/ rm /builds/17, / rm /builds/release, false",
    "/ rm /builds/17, / rm /builds/17 /builds/18, false",
    "/ sync /mail :/d --delete, / sync /photos :/d --delete, false",
    "/ sync /mail :/d --delete, / sync /mail :/d, false",
    "/ sync /mail :/d --exclude tmp, / sync /mail :/d --exclude inbox, false",
    "/mail sync . :/d --delete, /photos sync . :/d --delete, false"
  })
  void runsOfOneJobDifferOnlyInNumbers(String one, String other, boolean isOneJob)
      throws ParseException {
    assertEquals(isOneJob, of(one, false) == of(other, false));
    assertEquals(of(one, true), of(one, true));
    assertNotEquals(of(one, true), of(other, true));
    assertNotEquals(of(one, true), of(one, false));
  }
}
