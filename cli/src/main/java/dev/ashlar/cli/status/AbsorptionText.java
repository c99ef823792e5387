package dev.ashlar.cli.status;

import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.capacity.Absorption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Describes which losses a cluster can absorb. */
public final class AbsorptionText {
  private static final int MAX_NAMES = 6;

  private AbsorptionText() {}

  /** One line for the disks and one for the hosts, or more if their answers differ. */
  public static List<String> summary(List<Absorption> losses) {
    Map<Boolean, List<Absorption>> byKind =
        losses.stream().collect(Collectors.partitioningBy(loss -> loss.disk().isEmpty()));
    return List.of(false, true).stream()
        .flatMap(
            hosts -> lines(hosts ? "host" : "disk", byKind.getOrDefault(hosts, List.of())).stream())
        .toList();
  }

  private static List<String> lines(String kind, List<Absorption> losses) {
    Map<String, List<String>> namesByAnswer = new TreeMap<>();
    for (Absorption loss : losses) {
      namesByAnswer
          .computeIfAbsent(answer(loss), _ -> new ArrayList<>())
          .add(loss.disk().isEmpty() ? loss.server() : loss.disk());
    }
    // The most common answer comes last, and names nobody.
    List<Map.Entry<String, List<String>>> answers =
        namesByAnswer.entrySet().stream()
            .sorted(Comparator.comparingInt(same -> same.getValue().size()))
            .toList();
    List<String> lines = new ArrayList<>();
    for (Map.Entry<String, List<String>> same : answers) {
      String subject =
          lines.size() < answers.size() - 1
              ? kind + " " + names(same.getValue())
              : (lines.isEmpty() ? "any " : "any other ") + kind;
      lines.add(subject + ": " + same.getKey());
    }
    return lines;
  }

  private static String names(List<String> all) {
    String first = all.stream().limit(MAX_NAMES).collect(Collectors.joining(" or "));
    return all.size() > MAX_NAMES
        ? first + " or " + Plural.of(all.size() - MAX_NAMES, "other")
        : first;
  }

  public static String answer(Absorption loss) {
    return switch (loss.outcome()) {
      case ABSORBED ->
          loss.keepsHostTolerance()
              ? "yes"
              : "yes, but some data might then not survive the loss of a further host";
      case TOO_LITTLE_SPACE -> "no, part of the rebuild would wait for space";
      case DATA_UNREADABLE -> "no, data would be unreadable";
      case TOO_FEW_DISKS -> "no, too few disks would be left for the rebuild";
    };
  }
}
