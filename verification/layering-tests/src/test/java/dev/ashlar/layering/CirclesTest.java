package dev.ashlar.layering;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Neither packages nor files depend on each other in a circle, in any module. */
@AnalyzeClasses(packages = "dev.ashlar", importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("extended")
class CirclesTest {
  @ArchTest
  static final ArchRule PACKAGES_FORM_NO_CIRCLE =
      slices().matching("dev.ashlar.(**)").should().beFreeOfCycles();

  /** Such a name says nothing about a subject, so it only groups packages that have one. */
  @ArchTest
  static final ArchRule NO_PACKAGE_IS_A_DRAWER =
      noClasses().should().resideInAnyPackage("..internal", "..util", "..misc");

  /**
   * A circle is code that calls code in another file, which calls it back. A nested type counts on
   * its own, so two files may share a record or an interface that one of them declares.
   */
  @ArchTest
  static void filesFormNoCircle(JavaClasses classes) {
    Map<String, Set<String>> calls = new HashMap<>();
    for (JavaClass type : classes) {
      if (!type.getPackageName().equals("dev.ashlar.csi.v1")) { // generated
        calls.put(
            type.getName(),
            type.getAccessesFromSelf().stream()
                .map(JavaAccess::getTargetOwner)
                .map(JavaClass::getName)
                .filter(classes::contain)
                .collect(Collectors.toSet()));
      }
    }
    assertTrue(calls.size() > 2_000, calls.size() + " classes");
    assertEquals(Set.of(), callsInCircles(calls));
  }

  @ArchTest
  static void aCircleIsFound(JavaClasses unused) {
    Map<String, Set<String>> calls =
        Map.of(
            "A", Set.of("A$1"),
            "A$1", Set.of("A", "B"),
            "B", Set.of("A", "C$Row"),
            "C", Set.of("B"));
    assertEquals(Set.of("A$1 -> B", "B -> A"), callsInCircles(calls));
  }

  private static Set<String> callsInCircles(Map<String, Set<String>> calls) {
    Set<String> found = new TreeSet<>();
    for (String start : calls.keySet()) {
      Set<String> seen = new HashSet<>();
      Deque<String> next = new ArrayDeque<>(List.of(start));
      while (!next.isEmpty()) {
        String caller = next.pop();
        for (String callee : calls.getOrDefault(caller, Set.of())) {
          if (callee.equals(start) && !fileOf(caller).equals(fileOf(start))) {
            found.add(caller + " -> " + start);
          }
          if (seen.add(callee)) {
            next.push(callee);
          }
        }
      }
    }
    return found;
  }

  private static String fileOf(String type) {
    return type.split("\\$", 2)[0];
  }
}
