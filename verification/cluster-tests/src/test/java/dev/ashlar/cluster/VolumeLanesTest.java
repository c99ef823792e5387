package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.volume.attachment.AttachedVolume;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Clones divide the data of a volume among lanes, which must not make it slow to read. */
@Tag("extended")
class VolumeLanesTest extends StoreFixture {

  private long lanes(String volume) throws IOException {
    return entries().stream().filter(entry -> entry.name().startsWith(volume + "@.data-")).count();
  }

  /** Overwrites every so many blocks, and absorbs them. */
  private void change(String volume, int[] tags, int first, int stride, int tag)
      throws IOException {
    try (AttachedVolume attached = volumes.attach(name(volume), MEMORY)) {
      for (int block = first; block < tags.length; block += stride) {
        write(attached, tags, block, 1, tag);
      }
    }
    volumes.snapshot(name(volume + "@s" + tag));
    absorbAll();
  }

  @Test
  void lanesOfRemovedClonesAreMerged() throws IOException {
    int[] tags = createFilled("nightly", 1024);
    volumes.snapshot(name("nightly@s1"));
    absorbAll();
    int[] cloned = tags;
    for (int night = 1; night <= 4; night++) {
      cloned = tags.clone();
      volumes.cloneSnapshot(name("nightly@s" + night), name("copy-" + night));
      change("nightly", tags, night, 100, night + 1);
      if (night > 1) {
        volumes.remove(name("copy-" + (night - 1)));
      }
    }
    skip(Duration.ofDays(1)); // so little is merged by the daily defragmentation

    roundsUntil("one lane before the clone, and one after it", () -> lanes("nightly") == 2);
    assertEquals(1, lanes("copy-4"));
    verify("copy-4", cloned);
    verify("nightly@s4", cloned);
    verify("nightly", tags);
  }

  @Test
  void lanesWithDifferentPoliciesStayApart() throws IOException {
    int[] tags = createFilled("mixed", 256);
    volumes.snapshot(name("mixed@s1"));
    absorbAll();
    volumes.cloneSnapshot(name("mixed@s1"), name("mixed-a"));
    change("mixed", tags, 0, 10, 2);
    volumes.cloneSnapshot(name("mixed@s2"), name("mixed-b"));
    volumes.remove(name("mixed-a"));
    long lane =
        entries().stream()
            .filter(entry -> entry.name().startsWith("mixed@.data-"))
            .mapToLong(entry -> entry.attr().inode())
            .max()
            .orElseThrow();
    var _ = fs.setPolicy(lane, "mirror-2");
    for (int days = 0; days < 20; days++) {
      skip(Duration.ofDays(1));
      round();
    }
    assertEquals("mirror-2", fs.getattr(lane).policy());
    assertEquals(2, lanes("mixed"));
    verify("mixed", tags);
  }
}
