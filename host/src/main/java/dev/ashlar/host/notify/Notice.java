package dev.ashlar.host.notify;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.ClusterName;
import dev.ashlar.protocol.internal.health.HealthReason;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One notification for a target, such as a webhook or a mail address: the changes of health, and
 * their forms as text and as JSON.
 *
 * @param name the name of the cluster; empty if it has none
 * @param host the host that sends the message
 * @param events none in a test
 */
record Notice(long cluster, String name, String host, List<Event> events, Bulletin bulletin) {
  /** Lists the events one by one, for a test, an outage, or a leader that groups nothing. */
  static Notice of(long cluster, String name, String host, List<Event> events) {
    List<Cause> begun =
        events.stream()
            .filter(event -> event.kind() == Event.Kind.PROBLEM)
            .map(event ->
                Cause.of(
                    new HealthReason(
                        event.code(), event.severity(), event.message(), event.remedy())))
            .sorted(Comparator.comparing(Cause::severity).reversed())
            .toList();
    List<String> resolved =
        events.stream()
            .filter(event -> event.kind() == Event.Kind.RECOVERY)
            .map(Event::message)
            .toList();
    return new Notice(cluster, name, host, events, new Bulletin(begun, resolved, null));
  }

  private String clusterName() {
    return ClusterName.orDefault(name, cluster);
  }

  /** One line with the cluster's name and the worst cause. */
  String title() {
    return events.isEmpty()
        ? clusterName() + ": Test from " + Terminal.harmless(host)
        : new NoticeText(clusterName(), bulletin).title();
  }

  /** The whole message. It begins with the title. */
  String text() {
    if (events.isEmpty()) {
      return title() + "\n\nThis is a test. Changes of health will arrive in the same way.\n";
    }
    long lastMs = events.stream().mapToLong(Event::timeMs).max().orElseThrow();
    return new NoticeText(clusterName(), bulletin)
        .text("Noticed at " + Instant.ofEpochSecond(lastMs / 1000) + ", sent by " + host + ".");
  }

  byte[] json() {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("cluster", Long.toHexString(cluster));
    fields.put("clusterName", clusterName());
    fields.put("host", host);
    fields.put("test", events.isEmpty());
    fields.put("title", title());
    // Chat services show this field.
    fields.put("text", ChatText.escapeBrackets(ChatText.withoutMarkup(text())));
    fields.put("events", events.stream().map(Event::json).toList());
    fields.put("causes", bulletin.begun());
    fields.put("resolved", bulletin.resolved());
    fields.put("health", bulletin.health());
    return (Json.compact(fields) + "\n").getBytes(UTF_8);
  }

  /** The severity of the worst new cause, which sets the priority of a push message. */
  HealthReason.Severity severity() {
    return bulletin.begun().stream()
        .map(Cause::severity)
        .max(Comparator.naturalOrder())
        .orElse(HealthReason.Severity.OK);
  }
}
