package dev.ashlar.cli.sync;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.FileType;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SyncSettingsTest {
  @ParameterizedTest
  @CsvSource({"50, 640, 640", "51, 640, 600", "51, 664, 644"})
  void copyWithAnotherGroupGivesItOnlyTheRightsOfOthers(int gid, String mode, String expected) {
    var settings =
        new SyncSettings(
            true,
            false,
            0,
            false,
            false,
            false,
            false,
            group -> group == 50,
            01777,
            new Filter(),
            FileList.EVERYTHING,
            _ -> false,
            _ -> false,
            _ -> {});
    var source = Attrs.fresh(2, FileType.FILE, Integer.parseInt(mode, 8), 1, gid, 1, 0, "", 0);
    assertEquals(expected, Integer.toOctalString(settings.attributes(source, Map.of()).mode()));
  }
}
