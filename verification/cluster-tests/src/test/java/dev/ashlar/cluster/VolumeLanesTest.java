package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.volume.attachment.AttachedVolume;
import java.io.IOException;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Each volume of a family writes to one lane, and all lanes have the strongest policy of the
 * family.
 */
@Tag("extended")
class VolumeLanesTest extends StoreFixture {

  private long lanes(String volume) throws IOException {
    return storeFiles(volume, StoreFileRow.Kind.LANE).size();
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
  void clonesAddNoLaneToTheirOrigin() throws IOException {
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
    assertEquals(1, lanes("nightly"));
    verify("copy-4", cloned);
    verify("nightly@s4", cloned);
    verify("nightly", tags);
  }

  @Test
  void storeHasTheStrongestPolicyOfItsVolumes() throws IOException {
    int[] tags = createFilled("mixed", 256);
    volumes.snapshot(name("mixed@s1"));
    absorbAll();
    volumes.cloneSnapshot(name("mixed@s1"), name("mixed-clone"));
    change("mixed", tags, 0, 10, 2);
    String weak = row("mixed").log().policy();

    var _ = fs.setPolicy(volumes.identity(name("mixed-clone")), "mirror-3");
    roundsUntil("the stronger policy", () -> policies("mixed").equals(Set.of("mirror-3")));

    volumes.remove(name("mixed-clone"));
    roundsUntil("the policy of the origin", () -> policies("mixed").equals(Set.of(weak)));
    verify("mixed", tags);
  }

  private Set<String> policies(String volume) throws IOException {
    return Stream.concat(
            storeFiles(volume, StoreFileRow.Kind.INDEX).stream(),
            storeFiles(volume, StoreFileRow.Kind.LANE).stream())
        .map(file -> file.file().policy())
        .collect(Collectors.toSet());
  }
}
