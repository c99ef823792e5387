package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies the directory of the volumes as a whole, whose labels then stand in for the rows. */
@Tag("extended")
final class VolumeDirectoryCopyTest {
  private static final int BLOCKS = 256;

  @TempDir Path dir;
  private final Map<String, int[]> states = new TreeMap<>();
  private int[] removed;

  /**
   * A family with a renamed origin and a removed clone, an unabsorbed snapshot and a blank volume.
   */
  private VolumeSite source() throws IOException {
    VolumeSite site = VolumeSite.create(dir.resolve("source"));
    states.put("vm", new int[BLOCKS]);
    states.put("blank", new int[BLOCKS]);
    site.run("volume create old 1m");
    site.run("volume create blank 1m");
    site.run("volume share blank");
    site.overwrite("old", states.get("vm"), 0, BLOCKS, 1);
    site.run("volume snapshot old@gold");
    states.put("vm@gold", states.get("vm").clone());
    site.settle();
    for (String clone : List.of("clone", "gone")) {
      site.run("volume clone old@gold " + clone);
      states.put(clone, states.get("vm").clone());
      change(site, clone, "own");
    }
    site.run("volume rename old vm");
    site.settle();
    site.run("volume rm gone --with-snapshots");
    removed = states.remove("gone");
    states.remove("gone@own");
    change(site, "vm", "waiting");
    return site;
  }

  private void change(VolumeSite site, String volume, String snapshot) throws IOException {
    site.overwrite(volume, states.get(volume), states.size(), 2, states.size());
    site.run("volume snapshot " + volume + "@" + snapshot);
    states.put(volume + "@" + snapshot, states.get(volume).clone());
  }

  private static String replicate(String path, VolumeSite to) {
    return "replicate " + path + " --to=" + to.cluster.address();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/.volumes", "/"})
  void promotedCopyGetsTheRowsOfItsSourceAndFailsBack(String path) throws IOException {
    try (VolumeSite first = source();
        VolumeSite second = VolumeSite.create(dir.resolve("copy"))) {
      first.run(replicate(path, second));
      second.settle();
      assertEquals(List.of(), second.catalog.rows().volumes());
      second.verify(states);
      assertTrue(
          second
              .refused("volume lock vm@gold --for 1h")
              .contains("lock a snapshot of that directory"));

      second.run("promote " + path);
      assertTrue(second.convert(1, () -> second.verify(states)) > 5);
      assertEquals(first.rows(), second.rows());
      second.run("volume lock vm@gold --for 1h");
      assertTrue(second.refused("volume rm vm@gold").contains("locked"));
      second.run("volume undelete gone");
      states.put("gone", removed);
      change(second, "clone", "promoted");
      second.settle();
      second.verify(states);

      first.run("volume hold vm@waiting test");
      long log = first.volumes.identity(VolumeRef.parse("blank"));
      first.catalog.run(
          new AttachmentCommand.AbandonAttachment(
              first.catalog.subjectOf(log), log, 0, List.of("10.0.0.7")));
      second.run(replicate(path + " --force", first));
      assertTrue(first.catalog.rows().directory().suspended());
      first.verify(states);
      first.run("promote " + path);
      var _ = first.convert(1, () -> {});
      assertEquals(second.rows(), first.rows());
      assertTrue(first.refused("volume rm vm@waiting").contains("held"));
      first.run("volume unfence blank 10.0.0.7");
      change(first, "vm", "back");
      first.settle();
      first.verify(states);

      String refusal = first.refused(replicate(path + " --force", second));
      assertTrue(refusal.contains("while a snapshot of a volume is locked"), refusal);
      assertFalse(second.catalog.rows().directory().suspended());
    }
  }

  @Test
  void receivedDirectoryGetsRowsWhichARestoreLeavesAlone() throws IOException {
    try (VolumeSite first = source();
        VolumeSite second = VolumeSite.create(dir.resolve("copy"))) {
      first.run("snapshot create /@one");
      second.run("receive /", first.attempt("send /@one").out());
      var _ = second.convert(Integer.MAX_VALUE, () -> {});
      assertEquals(first.rows(), second.rows());

      // The new labels count as changes.
      change(first, "clone", "two");
      first.run("snapshot create /@two");
      second.run("receive / --force", first.attempt("send /@two --since one").out());
      var _ = second.convert(Integer.MAX_VALUE, () -> {});
      assertEquals(first.rows(), second.rows());

      second.run("snapshot restore /@one");
      assertEquals(first.rows(), second.rows());
      second.settle();
      second.verify(states);
    }
  }

  @Test
  void siteAtThePreviousLevelGetsNoLabelledVolumes() throws IOException {
    try (VolumeSite first = source();
        VolumeSite second = VolumeSite.atLevel7(dir.resolve("copy"), false)) {
      second.run(replicate("--volume=vm --as=copy --end --keep=0", second));
      second.fs.rename(Attr.ROOT, ".volumes", Attr.ROOT, "former", true, false);
      first.run("snapshot create /.volumes@all");
      byte[] stream = first.attempt("send /.volumes@all").out();
      for (String refusal :
          List.of(
              first.refused(replicate("/.volumes", second)),
              second.refused("receive /.volumes", stream))) {
        assertTrue(refusal.contains("run 'ashlar upgrade' there first"), refusal);
      }
      assertEquals(List.of(), second.catalog.entries(""));
      first.run(replicate("/.volumes --as=/backup", second));

      second.upgrade();
      first.run(replicate("/.volumes", second));
      second.verify(states);
    }
  }

  @Test
  void copyOfThePreviousLevelFollowsTheConversionWithoutData() throws IOException {
    try (VolumeSite first = VolumeSite.atLevel7(dir.resolve("source"), false);
        VolumeSite second = VolumeSite.create(dir.resolve("copy"))) {
      first.run(replicate("/.volumes", second));
      second.verify(VolumeSite.storedStates());

      first.upgrade();
      var _ = first.convert(Integer.MAX_VALUE, () -> {});
      String round = first.run(replicate("/.volumes", second));
      assertTrue(round.contains("(0 B of data)"), round);
      second.run("promote /.volumes");
      var _ = second.convert(Integer.MAX_VALUE, () -> {});
      assertEquals(first.rows(), second.rows());
      second.verify(VolumeSite.storedStates());
    }
  }
}
