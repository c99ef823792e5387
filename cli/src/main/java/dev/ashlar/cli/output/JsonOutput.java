package dev.ashlar.cli.output;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** The --json output that the file commands share. */
public final class JsonOutput {
  private JsonOutput() {}

  public static Option option() {
    return CommandOptions.flag("json", "print a JSON array");
  }

  /** Starts the array, or returns null if --json was not given. */
  public static Json.@Nullable ArrayWriter open(Invocation in) throws IOException {
    return in.has("json") ? new Json.ArrayWriter(in.terminal().out()) : null;
  }

  /**
   * The fields of an entry. Times are ISO 8601 text, because many parsers round 64-bit numbers.
   *
   * @param path a normalized path
   * @param target the target of a symbolic link, else null
   */
  public static Map<String, @Nullable Object> entry(
      String path, Attr attr, @Nullable String target) {
    Map<String, @Nullable Object> fields = new LinkedHashMap<>();
    fields.put("path", path);
    fields.put("name", Paths.name(path));
    fields.put("type", attr.nodeType().name().toLowerCase(Locale.ROOT));
    fields.put("size", attr.size());
    fields.put("mode", "%04o".formatted(attr.mode() & ~NodeType.MASK));
    fields.put("uid", Integer.toUnsignedLong(attr.uid()));
    fields.put("gid", Integer.toUnsignedLong(attr.gid()));
    fields.put("links", attr.links());
    fields.put("inode", attr.inode());
    fields.put("version", attr.version());
    fields.put("accessed", Instant.EPOCH.plusNanos(attr.accessedNs()).toString());
    fields.put("modified", Instant.EPOCH.plusNanos(attr.modifiedNs()).toString());
    fields.put("changed", Instant.EPOCH.plusNanos(attr.changedNs()).toString());
    fields.put("policy", attr.policy().isEmpty() ? null : attr.policy());
    fields.put("target", target);
    if (attr.nodeType().isDevice()) {
      fields.put("rdev", attr.rdev());
    }
    return fields;
  }

  /** Prints items as a JSON array or, without --json, as a table. No items make no table. */
  public static <T> void printTable(
      Invocation in,
      List<T> items,
      Function<T, Object> json,
      List<String> head,
      Function<T, List<String>> row)
      throws IOException {
    try (Json.ArrayWriter array = open(in)) {
      if (array != null) {
        for (T item : items) {
          array.add(json.apply(item));
        }
      } else if (!items.isEmpty()) {
        TextTable.print(in.terminal().out(), head, items.stream().map(row).toList());
      }
    }
  }
}
