package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.RiskPage;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.files.LogExtents;
import dev.ashlar.volume.inspection.FamilySpace;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Policies, risks and health concern volumes and snapshots, whichever files hold their data. */
@Tag("extended")
class VolumePathsTest extends StoreFixture {
  private static final int BLOCKS = 64;

  @Override
  void configure() {
    cluster.empty().layout(2, "mirror-2");
  }

  private String ashlar(String words) {
    return cluster.run(words.split(" ", -1)).mustSucceed().out();
  }

  /** Creates a volume with a snapshot s, and a clone of that with a snapshot of its own. */
  private int[] createFamily(String origin) throws IOException {
    int[] tags = createFilled(origin, BLOCKS);
    volumes.snapshot(name(origin + "@s"));
    absorbAll();
    volumes.cloneSnapshot(name(origin + "@s"), name(origin + "-clone"));
    overwrite(origin + "-clone", tags, 0, 8, 2);
    volumes.snapshot(name(origin + "-clone@own"));
    absorbAll();
    return tags;
  }

  private List<ExtentReply.Chunk> chunksOf(Attr file) throws AshlarException {
    List<ExtentReply.Chunk> chunks = new ArrayList<>();
    LogExtents.forEach(fs, file, 0, file.size(), (_, chunk) -> chunks.add(chunk));
    return chunks;
  }

  /** The paths of a family that the loss of all disks of one of its files would take. */
  private Set<String> lostWith(VolumeReply.StoreFile file, String origin) throws AshlarException {
    long[] disks =
        chunksOf(file.file()).stream()
            .flatMap(chunk -> chunk.place().blocks().stream())
            .mapToLong(block -> block.disk())
            .distinct()
            .toArray();
    Set<String> paths = new TreeSet<>();
    for (RiskPage.Cursor cursor = RiskPage.Cursor.START; cursor != null; ) {
      RiskPage page = fs.admin().risk(disks, cursor);
      page.files().forEach(each -> paths.add(each.path()));
      cursor = page.next();
    }
    assertTrue(paths.stream().noneMatch(path -> path.contains("/.store")), paths.toString());
    paths.removeIf(path -> !path.startsWith("/.volumes/" + origin));
    return paths;
  }

  private Set<String> storePolicies(String volume) throws AshlarException {
    Set<String> policies = new HashSet<>();
    for (StoreFileRow.Kind kind : List.of(StoreFileRow.Kind.INDEX, StoreFileRow.Kind.LANE)) {
      for (VolumeReply.StoreFile file : storeFiles(volume, kind)) {
        chunksOf(file.file()).forEach(chunk -> policies.add(chunk.policy()));
      }
    }
    return policies;
  }

  @Test
  void riskNamesAllThatBuildOnLostBlocks() throws IOException {
    var _ = createFamily("risk");
    assertEquals(
        Set.of(
            "/.volumes/risk",
            "/.volumes/risk@s",
            "/.volumes/risk-clone",
            "/.volumes/risk-clone@own"),
        lostWith(
            storeFiles("risk", StoreFileRow.Kind.LANE).stream()
                .max(Comparator.comparingLong(lane -> lane.file().size()))
                .orElseThrow(),
            "risk"));
  }

  @Test
  void policySetReturnsOnceTheSharedDataHasThePolicy() throws IOException {
    int[] tags = createFamily("policy");
    assertEquals(
        "policy-clone now uses mirror-3.\n", ashlar("policy set /.volumes/policy-clone mirror-3"));
    assertEquals(Set.of("mirror-3"), storePolicies("policy"));

    String weaker = ashlar("policy set /.volumes/policy mirror-2");
    assertTrue(weaker.contains("The data that it shares has mirror-3"), weaker);
    assertEquals(Set.of("mirror-3"), storePolicies("policy"));

    var _ = ashlar("policy set /.volumes/policy-clone mirror-2");
    assertEquals(Set.of("mirror-2"), storePolicies("policy"));
    verify("policy-clone@own", tags);
  }

  private List<String> singleCopyWarnings() throws AshlarException {
    return fs.admin().health().reasons().stream()
        .filter(HealthCode.NO_REDUNDANCY::matches)
        .map(reason -> reason.remedy())
        .toList();
  }

  @Test
  void anAcknowledgedVolumeIncludesItsSnapshots() throws IOException {
    var _ = createFilled("single", BLOCKS);
    volumes.snapshot(name("single@s"));
    absorbAll();
    var _ = ashlar("policy set /.volumes/single mirror-1 --force");
    roundsUntil("the warning", () -> !singleCopyWarnings().isEmpty());
    String remedy = singleCopyWarnings().getFirst();
    assertTrue(remedy.contains("'ashlar acknowledge NO_REDUNDANCY /.volumes/single'"), remedy);
    var _ = ashlar("acknowledge NO_REDUNDANCY /.volumes/single");
    roundsUntil("the end of the warning", () -> singleCopyWarnings().isEmpty());
  }

  @Test
  void theSpaceOfAFamilyAddsUp() throws IOException {
    int[] tags = createFamily("space");
    volumes.cloneSnapshot(name("space@s"), name("space-unused"));
    overwrite("space-clone", tags, 16, 4, 3);
    Map<String, FamilySpace.Share> shares = volumes.shares().orElseThrow();
    FamilySpace.Family family = shares.get("space-clone").family();
    assertEquals("space", family.name());
    assertEquals(3, family.volumes());
    assertTrue(family.sharedBytes() >= BLOCKS * BLOCK, family.toString());
    assertEquals(0, shares.get("space-unused").aloneBytes());
    assertTrue(shares.get("space-clone").aloneBytes() >= 12 * BLOCK, shares.toString());

    long stored =
        allocatedBytes("space")
            + allocatedBytes(".store-%x-".formatted(row("space").row().content().newest().store()));
    assertEquals(
        stored,
        family.sharedBytes()
            + Stream.of("space", "space-clone", "space-unused")
                .mapToLong(name -> shares.get(name).aloneBytes())
                .sum());
    assertEquals(
        shares.get("space-clone").aloneBytes() + "\t/.volumes/space-clone\n",
        ashlar("du /.volumes/space-clone"));
    assertTrue(Long.parseLong(ashlar("du /.volumes/space@s").split("\t", -1)[0]) < BLOCKS * BLOCK);
    String info = ashlar("volume info space-unused");
    assertTrue(info.contains("the 3 volumes of the family of space share"), info);
    for (String du : List.of("du -s /", "du -s /.volumes", "du /.volumes")) {
      assertEquals(allocatedBytes(""), Long.parseLong(ashlar(du).split("\t", -1)[0]), du);
    }
  }

  @Test
  void onlyAVolumeTakesAPolicy() throws IOException {
    var _ = createFamily("only");
    String lane =
        VolumeFiles.nameOf(
            row("only").row().content().newest().store(), StoreFileRow.Kind.INDEX, 0);
    Map.of(
            "/.volumes/only@s mirror-3",
            "/.volumes/only mirror-3",
            "/.volumes/" + lane + " mirror-3",
            "/.volumes/NAME mirror-3",
            "-r /.volumes mirror-1 --force",
            "/.volumes/NAME mirror-1",
            "-r / mirror-1 --force",
            "/.volumes/NAME mirror-1")
        .forEach((words, remedy) -> {
          String error = cluster.run(("policy set " + words).split(" ", -1)).err();
          assertTrue(error.contains("ashlar policy set " + remedy), words + ": " + error);
        });
    assertEquals(
        "only@s has the policy of its volume, mirror-2.\n",
        ashlar("policy set /.volumes/only@s mirror-1"));
    assertEquals("mirror-2\n", ashlar("policy get /.volumes/only@s"));
    assertEquals("mirror-2\n", ashlar("policy get /.volumes/only"));
    assertEquals(Set.of("mirror-2"), storePolicies("only"));
  }
}
