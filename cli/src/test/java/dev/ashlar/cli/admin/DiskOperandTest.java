package dev.ashlar.cli.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.Inventory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskOperandTest {
  private final List<Inventory.Disk> disks = new ArrayList<>();
  private final Map<String, DiskDetails> details = new HashMap<>();

  DiskOperandTest() {
    add("aaaa01", "host1", "active", "/dev/sda", "ZC11AB2X");
    add("bbbb02", "host2", "active", "/dev/sda", "2117E59A");
    add("cccc03", "host2", "removed", "/dev/sdb", "OLD");
    add("dddd04", "host2", "active", "/dev/sdb", "aaaa");
    add("eeee05", "host1", "failed", "/dev/sdc", "");
    add("ffff06", "host1", "active", "/dev/sdc", "");
  }

  private void add(String id, String server, String mode, String device, String serial) {
    disks.add(new Inventory.Disk(id, server, "/data/" + id, "up", mode, 0, 0, 0, "", null));
    List<Drive> drives = List.of(new Drive(device, "", serial, null));
    details.put(id, new DiskDetails(id, "ok", 0, 0, 0, 0, "hdd", drives, 0, 0, 0, 0, 0, 0, 0, 0));
  }

  private String resolve(String text) throws AshlarException {
    return DiskOperand.resolve(
        text, new Inventory(List.of(), disks, new Inventory.Movement(0, 0)), details);
  }

  @ParameterizedTest
  @CsvSource({
    "zc11ab2x, aaaa01",
    "2117E59A, bbbb02",
    "host2:/dev/sda, bbbb02",
    "host1:sda, aaaa01",
    "host2:/dev/sdb, dddd04",
    "OLD, cccc03",
    "aaaa, aaaa",
    "0x1234, 0x1234",
    "host1:/data/aaaa01/, host1:/data/aaaa01/",
    "host1:, host1:"
  })
  void translatesDrivesAndLeavesIdsAndPathsAlone(String text, String expected) throws Exception {
    assertEquals(expected, resolve(text));
  }

  @ParameterizedTest
  @CsvSource({
    "/dev/sda, as in host1:/dev/sda",
    "/dev/sdb, as in host2:/dev/sdb",
    "sdb, as in host2:sdb",
    "host1:/dev/sdc, matches 2 disks: eeee05",
    "host1:/dev/sdb, No disk has",
    "'', No disk has"
  })
  void refusesAmbiguousAndUnknownDrives(String text, String expected) {
    String message = assertThrows(AshlarException.class, () -> resolve(text)).toString();
    assertTrue(message.contains(expected), message);
  }
}
