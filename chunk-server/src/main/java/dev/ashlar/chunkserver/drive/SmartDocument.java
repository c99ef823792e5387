package dev.ashlar.chunkserver.drive;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Reads values from the JSON output of smartctl. An instance stands for one object of that
 * document, and paths are relative to it.
 *
 * @param values the scalars of the whole document, by JSON pointer
 * @param base the pointer of this part
 */
record SmartDocument(Map<String, String> values, String base) {
  private static final Pattern LEADING_NUMBER = Pattern.compile("\\d{1,18}");

  static SmartDocument parse(String json) {
    Map<String, String> values = new HashMap<>();
    try (JsonParser in = new JsonFactory().createParser(ObjectReadContext.empty(), json)) {
      for (JsonToken token = in.nextToken(); token != null; token = in.nextToken()) {
        if (token.isScalarValue()) {
          values.put(in.streamReadContext().pathAsPointer().toString(), in.getString());
        }
      }
    }
    return new SmartDocument(values, "");
  }

  SmartDocument at(String path) {
    return new SmartDocument(values, base + "/" + path);
  }

  /** Empty if it is absent. */
  String text(String path) {
    return values.getOrDefault(base + "/" + path, "");
  }

  /** The number with which a value begins, or 0. */
  long number(String path) {
    Matcher digits = LEADING_NUMBER.matcher(text(path));
    return digits.lookingAt() ? Long.parseLong(digits.group()) : 0;
  }

  /** The parts at {@code prefix} followed by 0, 1 and so on, as long as they have that field. */
  List<SmartDocument> series(String prefix, String field) {
    return IntStream.iterate(0, i -> i + 1)
        .mapToObj(i -> at(prefix + i))
        .takeWhile(part -> !part.text(field).isEmpty())
        .toList();
  }
}
