package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Builds the document of a response. */
public final class XmlWriter {
  private static final String NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";

  private final StringBuilder text =
      new StringBuilder("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
  private final Deque<String> open = new ArrayDeque<>();

  public XmlWriter(String root) {
    text.append('<')
        .append(root)
        .append(root.equals("Error") ? "" : " xmlns=\"" + NAMESPACE + '"')
        .append('>');
    open.push(root);
  }

  /**
   * @param tag the name, and any attributes after a space
   */
  public XmlWriter start(String tag) {
    text.append('<').append(tag).append('>');
    int space = tag.indexOf(' ');
    open.push(space < 0 ? tag : tag.substring(0, space));
    return this;
  }

  public XmlWriter end() {
    text.append("</").append(open.pop()).append('>');
    return this;
  }

  /** Adds an element, unless the value is null. As in S3, control characters become references. */
  public XmlWriter add(String name, @Nullable Object value) {
    return value == null ? this : start(name).text(value.toString()).end();
  }

  /** Copies the content of an element, but only the descendants whose names pass a filter. */
  public XmlWriter addChildren(XmlElement parent, Predicate<String> filter) {
    for (XmlElement child : parent.children()) {
      if (filter.test(child.name())) {
        start(child.name())
            .text(child.children().isEmpty() ? child.text() : "")
            .addChildren(child, filter)
            .end();
      }
    }
    return this;
  }

  /** Adds a time in whole seconds, as headers have it. */
  public XmlWriter addTime(String name, Instant time) {
    return add(name, time.truncatedTo(ChronoUnit.SECONDS).toString().replace("Z", ".000Z"));
  }

  /** Adds text that is only for display, so that no character can make the document invalid. */
  public XmlWriter addDisplayed(String name, String value) {
    StringBuilder valid = new StringBuilder();
    value
        .codePoints()
        .forEach(c ->
            valid.appendCodePoint(
                (c < ' ' && c != '\n' && c != '\t' && c != '\r') || c == 0xfffe || c == 0xffff
                    ? '?'
                    : c));
    return add(name, valid);
  }

  private XmlWriter text(String value) {
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      switch (c) {
        case '<' -> text.append("&lt;");
        case '>' -> text.append("&gt;");
        case '&' -> text.append("&amp;");
        case '"' -> text.append("&quot;");
        default -> {
          if (c < ' ') {
            text.append("&#").append((int) c).append(';');
          } else {
            text.append(c);
          }
        }
      }
    }
    return this;
  }

  public byte[] finish() {
    while (!open.isEmpty()) {
      end();
    }
    return text.toString().getBytes(UTF_8);
  }
}
