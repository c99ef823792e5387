package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The list from which the Javadoc is made agrees with the manual. */
class PublicApiTest {
  private static final Pattern CODE = Pattern.compile("(?s)```java.*?```|`[^`\\n]+`");
  private static final Pattern TYPE = Pattern.compile("(?<![\\w.])[A-Z][a-z]\\w+");

  private static List<String> listed() throws IOException {
    return Files.readAllLines(SourceTree.ROOT.resolve("interfaces/library/src/public-api.txt"))
        .stream()
        .filter(line -> line.startsWith("dev."))
        .toList();
  }

  /** The qualified names of the library's classes. */
  private static Set<String> library() throws IOException {
    Set<String> names = new TreeSet<>();
    for (String module : List.of("client", "replication", "common/protocol")) {
      Path top = SourceTree.ROOT.resolve(module + "/src/main/java");
      try (Stream<Path> files = Files.walk(top)) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          if (Files.readString(file).contains("\npublic ")) {
            names.add(top.relativize(file).toString().replace(".java", "").replace('/', '.'));
          }
        }
      }
    }
    return names;
  }

  private static String simpleName(String name) {
    return name.substring(name.lastIndexOf('.') + 1);
  }

  @Test
  void everyListedClassExists() throws IOException {
    Set<String> missing = new TreeSet<>(listed());
    missing.removeAll(library());
    assertEquals(Set.of("dev.ashlar.files.*"), missing);
  }

  @Test
  void everyClassThatTheManualShowsIsListed() throws IOException {
    Set<String> shown = new TreeSet<>();
    for (String page : List.of("JAVA", "JAVA-NIO", "JAVA-INODES")) {
      CODE.matcher(Files.readString(SourceTree.ROOT.resolve("docs/use/" + page + ".md")))
          .results()
          .flatMap(code -> TYPE.matcher(code.group()).results())
          .map(MatchResult::group)
          .forEach(shown::add);
    }
    Set<String> library = library();
    shown.retainAll(library.stream().map(PublicApiTest::simpleName).collect(Collectors.toSet()));
    Stream.concat(
            listed().stream(),
            library.stream().filter(name -> name.startsWith("dev.ashlar.files.")))
        .map(PublicApiTest::simpleName)
        .forEach(shown::remove);
    assertEquals(Set.of(), shown);
  }
}
