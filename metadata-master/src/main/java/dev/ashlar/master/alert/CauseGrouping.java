package dev.ashlar.master.alert;

import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sorts health problems under their causes, by the {@link CauseRule}s. Each problem appears once.
 */
final class CauseGrouping {
  /** The leader may notice an effect this much sooner than its cause. */
  static final long DETECTION_MS = Duration.ofMinutes(2).toMillis();

  /**
   * @param rule null for a problem that stands alone
   */
  record Group(@Nullable CauseRule rule, List<Finding> roots, List<Finding> consequences) {
    Stream<Finding> members() {
      return Stream.concat(roots.stream(), consequences.stream());
    }

    /** Keeps the matching members. Without a matching root, the consequences become the roots. */
    Group filter(Predicate<Finding> wanted) {
      List<Finding> kept = roots.stream().filter(wanted).toList();
      List<Finding> others = consequences.stream().filter(wanted).toList();
      return kept.isEmpty() ? new Group(null, others, List.of()) : new Group(rule, kept, others);
    }

    Cause cause(Locations locations) {
      return Cause.of(
          rule == null
              ? roots.getFirst().reason().message()
              : rule.summary(roots, consequences, locations),
          roots.stream().map(Finding::reasonToShow).toList(),
          consequences.stream()
              .sorted(Comparator.comparing(each -> !each.isError()))
              .map(Finding::reasonToShow)
              .toList());
    }

    /** When the latest root began that can explain an effect, or nothing if all came later. */
    private OptionalLong explainingSinceMs(Finding effect) {
      return rule == null || !rule.isEffect(effect, roots)
          ? OptionalLong.empty()
          : roots.stream()
              .filter(root -> root.mayExplain(effect))
              .mapToLong(root -> root.hasEnded() ? 0 : root.sinceMs())
              .filter(sinceMs -> effect.hasEnded() || sinceMs <= effect.sinceMs() + DETECTION_MS)
              .max();
    }
  }

  private CauseGrouping() {}

  /** Returns the groups with errors first. */
  static List<Group> group(Collection<Finding> findings, Locations locations) {
    List<Finding> left = new ArrayList<>(findings);
    List<Group> groups = new ArrayList<>();
    for (List<CauseRule> tier : CauseRule.TIERS) {
      List<Group> ofTier = new ArrayList<>();
      tier.forEach(rule -> ofTier.addAll(form(rule, left, locations)));
      left.removeIf(finding -> assignEffect(finding, ofTier));
      groups.addAll(ofTier);
    }
    left.forEach(alone -> groups.add(new Group(null, List.of(alone), List.of())));
    groups.sort(Comparator.comparing(group -> group.members().noneMatch(Finding::isError)));
    return groups;
  }

  /** Moves the roots of one rule, and their companions, from {@code left} into new groups. */
  private static Collection<Group> form(CauseRule rule, List<Finding> left, Locations locations) {
    Map<String, Group> byKey = new LinkedHashMap<>();
    for (HealthCode code : rule.roots()) {
      for (Finding root : take(left, finding -> finding.is(code))) {
        byKey
            .computeIfAbsent(
                rule.key(root, locations),
                _ -> new Group(rule, new ArrayList<>(), new ArrayList<>()))
            .roots
            .add(root);
      }
    }
    for (Group group : byKey.values()) {
      group.consequences.addAll(
          take(
              left,
              other ->
                  rule.isCompanion(other, group.roots, locations)
                      && group.roots.stream().anyMatch(root -> root.mayExplain(other))));
    }
    return byKey.values();
  }

  private static List<Finding> take(List<Finding> left, Predicate<Finding> wanted) {
    List<Finding> taken = left.stream().filter(wanted).toList();
    left.removeIf(wanted);
    return taken;
  }

  /**
   * Chooses the latest cause, so that a disk that failed last month does not explain today's
   * outage.
   */
  private static boolean assignEffect(Finding effect, List<Group> groups) {
    Optional<Group> latest =
        groups.stream()
            .filter(group -> group.explainingSinceMs(effect).isPresent())
            .max(Comparator.comparingLong(group -> group.explainingSinceMs(effect).orElseThrow()));
    latest.ifPresent(group -> group.consequences.add(effect));
    return latest.isPresent();
  }
}
