package dev.ashlar.cli.status;

import dev.ashlar.cli.Json;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MonitorReply;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The output of {@code status --json}. Each random 64-bit id also appears as a hexadecimal string,
 * because tools such as jq round large numbers.
 */
final class StatusJson {
  private StatusJson() {}

  static Map<String, @Nullable Object> of(
      ClusterStatus status, HealthView health, MonitorReply.Processes processes) {
    Map<String, @Nullable Object> fields =
        extend(
            status,
            Map.of(
                "cluster",
                Map.of("clusterHex", Long.toHexString(status.cluster())),
                "term",
                Map.of("health", health)));
    fields.put(
        "masters",
        status.masters().stream()
            .map(m -> withRelease(m, processes.release(true, m.name())))
            .toList());
    fields.put(
        "servers",
        status.servers().stream()
            .map(s -> withRelease(s, processes.release(false, s.name())))
            .toList());
    fields.put("clients", processes.clients());
    fields.put("disks", status.disks().stream().map(StatusJson::disk).toList());
    fields.put("groups", status.groups().stream().map(StatusJson::group).toList());
    return fields;
  }

  private static Object withRelease(Record server, @Nullable String release) {
    Map<String, @Nullable Object> fields = new LinkedHashMap<>(Json.fields(server));
    fields.put("release", release);
    return fields;
  }

  private static Object disk(ClusterStatus.Disk disk) {
    return extend(disk, Map.of("id", Map.of("idHex", DiskName.id(disk.id()))));
  }

  private static Object group(ClusterStatus.Group group) {
    return extend(
        group,
        Map.of(
            "disks",
            Map.of("disksHex", hex(group.disks())),
            "replacements",
            Map.of("replacementsHex", hex(group.replacements()))));
  }

  private static List<String> hex(long[] disks) {
    return Arrays.stream(disks).mapToObj(disk -> disk == 0 ? "" : DiskName.id(disk)).toList();
  }

  /** The fields of a record, each followed by the field that {@code after} has for its name. */
  private static Map<String, @Nullable Object> extend(
      Record record, Map<String, Map<String, Object>> after) {
    Map<String, @Nullable Object> fields = new LinkedHashMap<>();
    Json.fields(record)
        .forEach((name, value) -> {
          fields.put(name, value);
          fields.putAll(after.getOrDefault(name, Map.of()));
        });
    return fields;
  }
}
