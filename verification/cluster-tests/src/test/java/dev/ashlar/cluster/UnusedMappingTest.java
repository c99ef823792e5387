package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.ashlar.torture.Await;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Host a has mappings, and other hosts need their volumes. */
@NullMarked
@Tag("extended")
class UnusedMappingTest extends MappingHostsFixture {
  private static final String EXPIRED = "@auto-20200101-000000";

  UnusedMappingTest() {
    super("umount -l mnt");
  }

  @BeforeEach
  void createData() {
    rig.sh("mkdir mnt; head -c 1M /dev/urandom > data");
  }

  /** Maps a volume on host a, with the link {@code a/NAME}. */
  private void map(String name, String options) {
    rig.sh("a/ashlar volume map --driver loop --link a/%1$s %1$s %2$s".formatted(name, options));
  }

  private void mapAndWrite(String name, String options) {
    map(name, options);
    rig.sh("dd if=data of=a/%s bs=1M oflag=direct conv=nocreat".formatted(name));
  }

  private void awaitNoMappings() {
    Await.until(
        "host a has removed its mappings",
        Duration.ofMinutes(1),
        () -> rig.sh("ls a/m").strip().equals("lock"));
  }

  @Test
  void unusedMappingsGiveWayToARemoval() {
    rig.volume("create leftover 8m");
    mapAndWrite("leftover", "--movable");
    rig.volume("snapshot leftover@s");
    map("leftover@s", "");
    rig.volume("rm leftover@s");
    rig.sh("[ ! -e a/leftover@s ]; cmp -n 1M data a/leftover");
    rig.volume("rm leftover");
    rig.sh("[ ! -e a/leftover ]");
    awaitNoMappings();
  }

  @Test
  @Tag("slow")
  void unusedMappingsGiveWayToRollbackShrinkingRenameAndRemovalWithSnapshots() {
    rig.volume("create changed 8m");
    rig.volume("snapshot changed@empty");
    mapAndWrite("changed", "");
    rig.volume("rollback changed@empty");
    rig.sh("[ ! -e a/changed ]");
    map("changed", "--shared");
    rig.sh("cmp -n 1M /dev/zero a/changed");
    rig.volume("resize changed 4m --force");
    rig.sh("[ ! -e a/changed ]");

    map("changed", "--movable");
    map("changed@empty", "");
    rig.volume("rename changed renamed");
    awaitNoMappings();

    map("renamed", "--read-only");
    map("renamed@empty", "");
    rig.volume("rm renamed --with-snapshots");
    awaitNoMappings();
  }

  @Test
  @Tag("slow")
  void unusedMappingsGiveWayToOtherWritersButReadersStay() throws IOException {
    rig.volume("create wanted 8m");
    rig.sh("a/ashlar volume map --driver loop wanted --read-only --link a/view");
    for (String mode : new String[] {"", "--shared", "--movable"}) {
      mapAndWrite("wanted", mode);
      rig.sh(
          """
          device=$(b/ashlar volume map --driver loop wanted --link b/wanted); [ ! -e a/wanted ]
          cmp -n 1M data $device; dd if=/dev/zero of=$device bs=1M count=1 oflag=direct
          """);
    }
    mapAndWrite("wanted", "");
    rig.gateway("other");
    rig.sh("qemu-io -f raw -c 'write 0 4k' $(uri other wanted); [ ! -e a/wanted ]; [ -b a/view ]");
  }

  @Test
  void deviceThatWasHandedOutWithoutALinkStays() {
    rig.volume("create bare 8m");
    rig.sh("a/ashlar volume map --driver loop bare >device");
    rig.volumeFails("rename bare other", 1, "is attached by");
    rig.sh("dd if=data of=$(cat device) bs=1M oflag=direct conv=nocreat");
  }

  @Test
  @Tag("slow")
  void mappingAgainReplacesAnUnusedDeviceThatShowsAnEarlierState() {
    rig.volume("import ./data replaced");
    rig.volume("snapshot replaced@s");
    map("replaced", "--read-only");
    rig.mustFail(
        "exec 5< a/replaced; ./ashlar volume rollback replaced@s; a/ashlar volume map replaced --read-only",
        "shows an earlier state");
    map("replaced", "--read-only");
    rig.sh("cmp data a/replaced");
  }

  @ParameterizedTest
  @CsvSource({"/.volumes, inner", "/, outer"})
  @Tag("slow")
  void onlyUnusedMappingsGiveWayToTheRemovalOfTheirDirectorySnapshot(
      String directory, String name) {
    rig.volume("import ./data " + name);
    for (String snapshot : new String[] {name + "-old", name + "-new"}) {
      rig.sh("./ashlar snapshot create " + directory + "@" + snapshot);
      map(name + "@" + snapshot, "");
    }
    String remove = "./ashlar snapshot rm " + directory + "@" + name;
    String link = "a/" + name + "@" + name;

    rig.sh(remove + "-old; [ ! -e " + link + "-old ]");
    String changes = rig.sh("./ashlar snapshot diff " + directory + "@" + name + "-new");
    assertFalse(changes.lines().toList().contains("changed  " + directory), changes);
    rig.mustFail("exec 5< " + link + "-new; " + remove + "-new 5<&-", "is mapped");
    rig.sh("cmp data " + link + "-new; " + remove + "-new");
    awaitNoMappings();
  }

  @Test
  @Tag("slow")
  void unusedMappingGivesWayToTheScheduleOfItsVolume() {
    rig.volume("create expiring 8m");
    rig.volume("snapshot expiring" + EXPIRED);

    awaitExpiry("expiring", "./ashlar volume schedule expiring");
  }

  @Test
  @Tag("slow")
  void unusedMappingGivesWayToTheScheduleOfItsDirectory() {
    rig.volume("create frozen 8m");
    rig.sh("./ashlar snapshot create /.volumes" + EXPIRED);

    awaitExpiry("frozen", "./ashlar snapshot schedule /.volumes");
  }

  private void awaitExpiry(String volume, String schedule) {
    map(volume + EXPIRED, "");
    rig.sh(schedule + " --every 2s --keep 1");
    try {
      awaitNoMappings();
      Await.until(
          "the expired snapshot is removed",
          Duration.ofMinutes(1),
          () ->
              rig.attempt("./ashlar volume info " + volume + EXPIRED)
                  .err()
                  .contains("does not exist"));
    } finally {
      rig.sh(schedule + " --off");
    }
  }

  /** Only the kernel knows of this user, as of one in a container. */
  @Test
  @Tag("slow")
  void aDeviceThatIsOpenThroughAnotherNodeStaysAlsoAfterItsLastClose() {
    rig.volume("create hidden 8m");
    mapAndWrite("hidden", "");
    rig.sh("mount -t tmpfs nodes mnt; cp -a $(realpath a/hidden) mnt/node");
    rig.mustFail("exec 5< mnt/node; ./ashlar volume rm hidden 5<&-", "is attached by");
    rig.sh("cmp -n 1M data a/hidden");
    assertEquals("0", rig.sh("losetup -nO AUTOCLEAR $(realpath a/hidden)").strip());
  }

  @Test
  @Tag("slow")
  void mountedStackedAndKeptDevicesStay() {
    for (String name : new String[] {"mounted", "stacked", "kept"}) {
      rig.volume("create " + name + " 16m");
      map(name, name.equals("kept") ? "--no-recall" : "");
    }
    map("kept", "");
    rig.sh("mkfs.ext4 -q a/mounted; mount a/mounted mnt");
    String upper = rig.sh("losetup -f --show a/stacked").strip();
    try {
      rig.volumeFails("rm mounted", 1, "is attached by");
      rig.volumeFails("rename stacked other", 1, "is attached by");
      rig.mustFail("b/ashlar volume map --driver loop kept", "is attached by");
      rig.sh("for file in mnt/file a/kept " + upper + "; do dd if=data of=$file conv=fsync; done");
      rig.sh("[ -b a/kept ]");
    } finally {
      rig.sh("losetup -d " + upper);
    }
  }
}
