package dev.ashlar.protocol.message;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.codec.DecodeException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PreviousRequestTest {
  private static PreviousRequest.Administer words(String line) {
    List<String> words = List.of(line.split(" ", -1));
    return new PreviousRequest.Administer(words.getFirst(), words.subList(1, words.size()));
  }

  private static Message received(Message sent) throws DecodeException {
    return Messages.decode(Messages.encode(sent));
  }

  @ParameterizedTest
  @CsvSource({
    "server-drain s1, server drain s1",
    "server-remove s1 force, server remove s1 --force",
    "server-maintenance s1 60000, server maintenance s1",
    "server-maintenance s1 60000 force, server maintenance s1 --force",
    "disk-fail force, disk fail force",
    "disk-accept s1:/a force, disk accept s1:/a --force",
    "disk-clear s1, disk clear s1",
    "default-policy rs-2-1, policy default rs-2-1",
    "snapshot, masters snapshot",
    "transfer m2, masters transfer m2",
    "add-master m4 r:1 c:1, masters add m4 r:1 c:1",
    "remove-master m4, masters remove m4",
    "replace-master m3 m4 r:1 c:1, masters replace m3 m4 r:1 c:1"
  })
  void actionInWordsMeansTheSameInBothDirections(String line, String command)
      throws DecodeException {
    AdminRequest request = (AdminRequest) received(words(line));
    assertEquals(command, request.commandLine());
    assertEquals(words(line), PreviousRequest.of(request));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "disk-fail",
        "disk-fail d1 gently",
        "server-maintenance s1 soon",
        "fail d1",
        "snapshot now"
      })
  void actionThatIsNotUnderstoodIsRefused(String line) {
    assertThrows(DecodeException.class, () -> received(words(line)));
  }

  @Test
  void originOfACommandSurvivesItsEnvelope() throws DecodeException {
    var plain = new MasterRequest.Submit(1, 2, 1, new Command.Unlink(1, "a"));
    var forKey = plain.forS3(new MasterRequest.S3Origin("key", "bucket"));
    assertEquals(forKey, received(new PreviousRequest.SubmitForKey("key", "bucket", plain)));
    assertEquals(forKey, received(PreviousRequest.of(forKey)));
    assertEquals(plain.asRoutine(), received(new PreviousRequest.SubmitRoutine(plain)));
    assertEquals(plain, PreviousRequest.of(plain));
  }
}
