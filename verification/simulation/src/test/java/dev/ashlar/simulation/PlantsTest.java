package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the patches with planted bugs still apply. {@code verification/simulation/plants/run}
 * checks that tests catch them.
 */
class PlantsTest {
  private static final Path PLANTS = Path.of("plants");

  @Test
  void everyPatchApplies() throws IOException {
    List<Path> patches = patches();
    assertTrue(patches.size() >= 30, "There are " + patches.size() + " planted bugs");
    List<String> stale = new ArrayList<>();
    for (Path patch : patches) {
      collectStaleHunks(patch, stale);
    }
    assertEquals(List.of(), stale);
  }

  @Test
  void everyPatchNamesAnExistingTest() throws IOException {
    for (Path patch : patches()) {
      String header = Files.readAllLines(patch).get(1);
      Matcher test = Pattern.compile("caught by: test (\\S+) (\\w+)").matcher(header);
      assertTrue(test.find(), () -> patch + " names no test, so CI would not catch its bug");
      List<Path> roots = new ArrayList<>(List.of(Path.of(test.group(1), "src", "test")));
      if (test.group(1).endsWith("cluster-tests")) {
        roots.addAll(List.of(Path.of("interfaces/mount/src/it"), Path.of("interfaces/s3/src/it")));
      }
      boolean found = false;
      for (Path root : roots) {
        try (Stream<Path> sources = Files.walk(SourceTree.ROOT.resolve(root))) {
          found |= sources.anyMatch(p -> p.endsWith(test.group(2) + ".java"));
        }
      }
      assertTrue(found, patch::toString);
    }
  }

  private static List<Path> patches() throws IOException {
    try (Stream<Path> all = Files.list(PLANTS)) {
      return all.filter(p -> p.toString().endsWith(".patch")).sorted().toList();
    }
  }

  private static void collectStaleHunks(Path patch, List<String> stale) throws IOException {
    List<String> lines = Files.readAllLines(patch);
    assertTrue(lines.get(0).startsWith("# "), () -> patch + " does not describe its bug");
    assertTrue(
        lines.get(1).startsWith("# caught by: "),
        () -> patch + " does not name the test that catches it");
    String source = "";
    StringBuilder before = new StringBuilder();
    for (String line : Stream.concat(lines.stream(), Stream.of("@@")).toList()) {
      if (line.startsWith("--- ") || line.startsWith("@@") || line.startsWith("diff ")) {
        if (!source.contains(before)) {
          stale.add(patch + ": " + before.toString().strip());
        }
        before.setLength(0);
      }
      if (line.startsWith("--- a/")) {
        source = Files.readString(SourceTree.ROOT.resolve(line.substring("--- a/".length())));
      } else if (!line.startsWith("--- ")
          && !line.startsWith("@@")
          && (line.startsWith(" ") || line.startsWith("-"))) {
        before.append(line, 1, line.length()).append('\n');
      }
    }
  }
}
