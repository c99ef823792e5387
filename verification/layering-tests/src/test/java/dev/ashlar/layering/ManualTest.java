package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Every link in the manual resolves, and the index lists every page. */
class ManualTest {
  private static final Path DOCS = SourceTree.ROOT.resolve("docs");
  private static final Pattern LINK = Pattern.compile("]\\(([^):#]*)(?:#([^)]*))?\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)");
  private static final Pattern CODE = Pattern.compile("(?ms)^```.*?^```");

  private static List<Path> pages() throws IOException {
    try (Stream<Path> files = Files.walk(DOCS)) {
      return files.filter(file -> file.toString().endsWith(".md")).toList();
    }
  }

  private static List<MatchResult> find(Pattern pattern, Path page) throws IOException {
    return pattern.matcher(CODE.matcher(Files.readString(page)).replaceAll("")).results().toList();
  }

  private static List<String> anchors(Path page) throws IOException {
    return find(HEADING, page).stream()
        .map(heading ->
            heading.group(1).toLowerCase(Locale.ROOT).replaceAll("[^\\w -]", "").replace(' ', '-'))
        .toList();
  }

  @Test
  void everyLinkHasItsPageAndHeading() throws IOException {
    List<Path> pages = new ArrayList<>(pages());
    pages.add(SourceTree.ROOT.resolve("README.md"));
    pages.add(SourceTree.ROOT.resolve("CONTRIBUTING.md"));
    pages.add(SourceTree.ROOT.resolve("examples/README.md"));
    List<String> broken = new ArrayList<>();
    int links = 0;
    for (Path page : pages) {
      for (MatchResult link : find(LINK, page)) {
        links++;
        Path target = link.group(1).isEmpty() ? page : page.resolveSibling(link.group(1));
        if (!Files.exists(target)
            || (link.group(2) != null && !anchors(target).contains(link.group(2)))) {
          broken.add(SourceTree.ROOT.relativize(page) + ": " + link.group());
        }
      }
    }
    assertEquals(List.of(), broken);
    assertTrue(links > pages.size());
  }

  @Test
  void indexLinksToEveryPage() throws IOException {
    Path index = DOCS.resolve("README.md");
    List<Path> missing = new ArrayList<>(pages());
    missing.remove(index);
    find(LINK, index).forEach(link -> missing.remove(DOCS.resolve(link.group(1))));
    assertEquals(List.of(), missing);
  }

  @Test
  void onlyTheChangelogNamesOldReleases() throws IOException {
    Pattern release = Pattern.compile("(?<![\\d.])0\\.[1-6]\\.0(?!\\.?\\d)");
    List<Path> naming = new ArrayList<>();
    for (Path page : pages()) {
      if (!find(release, page).isEmpty()) {
        naming.add(DOCS.relativize(page));
      }
    }
    assertEquals(
        List.of("reference/CHANGELOG.md"), naming.stream().map(Path::toString).sorted().toList());
  }

  /** Plain {@code wait-healthy} also waits for a rebalancing, which can take days. */
  @Test
  void waitBetweenTwoRestartsIgnoresMoves() throws IOException {
    Pattern restart = Pattern.compile("restart |reboot|one at a time");
    for (Path page : pages()) {
      for (String line : Files.readAllLines(page)) {
        if (line.contains("ashlar wait-healthy") && restart.matcher(line).find()) {
          assertTrue(line.contains("--ignore-moves"), page + ": " + line);
        }
      }
    }
  }
}
