package dev.ashlar.launcher.completion;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.launcher.Commands;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The candidates for a line. dist/try-completion tries the scripts in the real shells. */
class CompleterTest {
  private static final List<CliCommand> COMMANDS =
      Commands.sections().stream().flatMap(section -> section.commands().stream()).toList();

  private static String complete(String line, Completer.Names names) {
    Completer.Result result =
        Completer.complete(COMMANDS, names, TypedLine.parse("ashlar " + line, ""));
    return result.candidates().isEmpty() && result.localFiles()
        ? "files"
        : result.candidates().stream()
            .map(Completer.Candidate::word)
            .collect(Collectors.joining(" "));
  }

  /** The cluster's answer is the typed prefix and the kind of name that was asked for. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      emptyValue = "",
      value = {
        "vol | volume",
        "help replication sw | switch",
        "--cluster h:1 volume snapshot cr | create crNEW_VOLUME_SNAPSHOT",
        "'s3 bucket ' | create close list",
        "volume create v --p | --policy",
        "volume list --for | ''",
        "'volume create ' | ''",
        "'volume resize --timeout 5s ' | VOLUME",
        "'volume resize v ' | ''",
        "volume snapshot remove v | vVOLUME_SNAPSHOT",
        "volume export v@s o | files",
        "'volume schedule a b ' | VOLUME",
        "snapshot restore /a | /aDIRECTORY_SNAPSHOT",
        "'disk rm ' | DISK",
        "'server drain ' | SERVER",
        "'masters replace ' | MASTER",
        "'replication status ' | REPLICATION_JOB",
        "'ls -l /a ' | /PATH",
        "'chmod 700 ' | /PATH",
        "'quota set ' | /DIRECTORY",
        "'replicate ' | /DIRECTORY",
        "replicate --volume=v | --volume=vVOLUME",
        "put /a | files",
        "put a :/b | :/bPATH",
        "put a b | files",
        "sync /a | files",
        "'join ' | files",
        "'mount --log ' | files",
        "acknowledge NO_R | NO_REDUNDANCY",
        "'events --kind ' | problem recovery cluster admin user",
        "events --kind=problem,r | --kind=problem,recovery",
        "notify add --format s | slack",
        "volume import --format r | raw",
        "'volume map --driver ' | nbd loop",
        "df --period d | day",
        "security issue --role c | chunk-server client",
        "master --balance r | random round-robin",
        "'nonsense ' | ''"
      })
  void offersWhatFitsThePosition(String line, String expected) {
    assertEquals(expected, complete(line, (kind, prefix, _) -> List.of(prefix + kind)));
  }

  @Test
  void asksTheClusterThatTheLineNames() {
    assertEquals(
        "--cluster h:1 --credentials c",
        complete("--cluster h:1 volume --credentials=c info ", (_, _, connection) -> connection));
  }

  @Test
  void omitsNamesWithControlCharacters() {
    assertEquals(
        "/ok", complete("cat /", (_, _, _) -> List.of("/a\nb", "/\u001b[2J", "/\t", "/ok")));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '#',
      value = {
        "/a | /a $(x);b | /a\\ \\$\\(x\\)\\;b",
        "h:/d | h:/dev/sda | /dev/sda",
        "v@m | v@monday | @monday",
        "'/a | /a'b | /a'\\''b",
        "\"/a | /a`x`!b | /a\\`x\\`\"\\!\"b"
      })
  void quotesForBash(String typed, String candidate, String expected) {
    assertEquals(
        expected, TypedLine.parse("ashlar cat " + typed, ":=@").bashReplacement(candidate));
  }
}
