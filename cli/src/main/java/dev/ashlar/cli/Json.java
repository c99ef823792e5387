package dev.ashlar.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Closeable;
import java.io.OutputStreamWriter;
import java.io.PrintStream;
import java.io.StringWriter;
import java.io.Writer;
import java.lang.reflect.Array;
import java.lang.reflect.RecordComponent;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.PrettyPrinter;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.json.JsonWriteFeature;
import tools.jackson.core.util.DefaultIndenter;
import tools.jackson.core.util.DefaultPrettyPrinter;
import tools.jackson.core.util.Separators;

/**
 * Writes records, maps, iterables, arrays and scalars as JSON. It uses Jackson's streaming
 * generator only, which keeps the start-up cost of data binding out of short commands.
 */
public final class Json {
  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          .disable(JsonWriteFeature.WRITE_HEX_UPPER_CASE)
          .disable(StreamWriteFeature.AUTO_CLOSE_TARGET)
          .build();
  private static final Separators SEPARATORS =
      Separators.createDefaultInstance()
          .withObjectNameValueSpacing(Separators.Spacing.AFTER)
          .withObjectEmptySeparator("")
          .withArrayEmptySeparator("");

  /** Reflection is too slow to repeat for each element of a long list. */
  private static final ClassValue<RecordComponent[]> COMPONENTS =
      new ClassValue<>() {
        @Override
        protected RecordComponent[] computeValue(Class<?> type) {
          return type.getRecordComponents();
        }
      };

  private Json() {}

  /** Returns JSON on a single line. */
  public static String compact(@Nullable Object value) {
    return render(value, null);
  }

  /** Returns JSON indented by two spaces. Java arrays stay on one line. */
  public static String pretty(@Nullable Object value) {
    return render(value, indented());
  }

  /** Prints {@link #pretty} and a line break, without holding the whole text in memory. */
  public static void printPretty(Object value, PrintStream target) {
    try (JsonGenerator out = generator(new EscapingWriter(target), indented())) {
      write(out, value);
      out.writeRaw('\n');
    }
  }

  /** Passes complete lines on, with terminal controls escaped. */
  private static final class EscapingWriter extends Writer {
    private final PrintStream target;
    private final StringBuilder pending = new StringBuilder();

    EscapingWriter(PrintStream target) {
      this.target = target;
    }

    @Override
    public void write(char[] text, int offset, int length) {
      int end = pending.append(text, offset, length).lastIndexOf("\n") + 1;
      if (end > 0) {
        target.println(escapeControls(pending.substring(0, end)));
        pending.delete(0, end);
      }
    }

    @Override
    public void flush() {
      target.flush();
    }

    @Override
    public void close() {
      flush();
    }
  }

  /** Streams a JSON array of any length, one element per line. Does not own the stream. */
  public static final class ArrayWriter implements Closeable {
    private final JsonGenerator out;

    public ArrayWriter(PrintStream target) {
      out = generator(new OutputStreamWriter(target, UTF_8), indented());
      out.writeStartArray();
    }

    public void add(Object element) {
      out.writeRawValue(compact(element));
    }

    @Override
    public void close() {
      out.writeEndArray();
      out.writeRaw('\n');
      out.close();
    }
  }

  private static JsonGenerator generator(Writer target, @Nullable PrettyPrinter layout) {
    return FACTORY.createGenerator(
        new ObjectWriteContext.Base() {
          @Override
          public @Nullable PrettyPrinter getPrettyPrinter() {
            return layout;
          }
        },
        target);
  }

  private static PrettyPrinter indented() {
    DefaultIndenter lines = new DefaultIndenter("  ", "\n");
    return new DefaultPrettyPrinter(SEPARATORS).withObjectIndenter(lines).withArrayIndenter(lines);
  }

  private static PrettyPrinter inline() {
    return new DefaultPrettyPrinter(SEPARATORS.withArrayElementSpacing(Separators.Spacing.AFTER))
        .withArrayIndenter(DefaultPrettyPrinter.NopIndenter.instance());
  }

  private static String render(@Nullable Object value, @Nullable PrettyPrinter layout) {
    StringWriter text = new StringWriter();
    try (JsonGenerator out = generator(text, layout)) {
      write(out, value);
    }
    return escapeControls(text.toString());
  }

  /** JSON allows raw C1 and bidirectional controls in strings, but terminals act on them. */
  private static String escapeControls(String json) {
    return json.lines().map(Terminal::harmless).collect(Collectors.joining("\n"));
  }

  private static void write(JsonGenerator out, @Nullable Object value) {
    switch (value) {
      case null -> out.writeNull();
      case Number n when !Double.isFinite(n.doubleValue()) -> out.writeNull();
      case Number n -> out.writeNumber(n.toString());
      case Boolean b -> out.writeBoolean(b);
      case CharSequence s -> out.writeString(s.toString());
      case Enum<?> e -> out.writeString(e.name());
      case Record r -> write(out, fields(r));
      case Map<?, ?> map -> {
        out.writeStartObject();
        for (Map.Entry<?, ?> field : map.entrySet()) {
          out.writeName(String.valueOf(field.getKey()));
          write(out, field.getValue());
        }
        out.writeEndObject();
      }
      case Iterable<?> elements -> {
        out.writeStartArray();
        for (Object element : elements) {
          write(out, element);
        }
        out.writeEndArray();
      }
      default ->
          out.writeRawValue(
              render(elements(value), out.getPrettyPrinter() == null ? null : inline()));
    }
  }

  /** The components of a record, in a map that the caller may extend. */
  public static Map<String, @Nullable Object> fields(Record record) {
    Map<String, @Nullable Object> fields = new LinkedHashMap<>();
    for (RecordComponent component : COMPONENTS.get(record.getClass())) {
      try {
        component.getAccessor().setAccessible(true);
        fields.put(component.getName(), component.getAccessor().invoke(record));
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException("Cannot read record component " + component, e);
      }
    }
    return fields;
  }

  private static List<Object> elements(Object array) {
    if (!array.getClass().isArray()) {
      throw new IllegalArgumentException("Cannot write " + array.getClass().getName() + " as JSON");
    }
    return IntStream.range(0, Array.getLength(array)).mapToObj(i -> Array.get(array, i)).toList();
  }
}
