package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static javax.xml.XMLConstants.W3C_XML_SCHEMA_INSTANCE_NS_URI;

import java.io.StringWriter;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import javax.xml.stream.XMLOutputFactory;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamWriter;
import org.jspecify.annotations.Nullable;

/** Builds the document of a response. */
public final class XmlWriter {
  private static final String NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";
  private static final Pattern NOT_XML =
      Pattern.compile("[\\x00-\\x1f\\ufffe\\uffff&&[^\\t\\n\\r]]");

  private interface Step {
    void run() throws XMLStreamException;
  }

  private final StringWriter text = new StringWriter();
  private final XMLStreamWriter out;

  public XmlWriter(String root) {
    try {
      out = XMLOutputFactory.newDefaultFactory().createXMLStreamWriter(text);
      out.writeStartDocument("UTF-8", "1.0");
      out.writeCharacters("\n");
      out.writeStartElement(root);
      if (!root.equals("Error")) {
        out.writeDefaultNamespace(NAMESPACE);
      }
    } catch (XMLStreamException e) {
      throw new IllegalStateException(e);
    }
  }

  public XmlWriter start(String name) {
    return write(() -> out.writeStartElement(name));
  }

  /** Gives the element that was just started an {@code xsi:type}. */
  public XmlWriter type(String type) {
    return write(() -> {
      out.writeNamespace("xsi", W3C_XML_SCHEMA_INSTANCE_NS_URI);
      out.writeAttribute("xsi", W3C_XML_SCHEMA_INSTANCE_NS_URI, "type", type);
    });
  }

  public XmlWriter end() {
    return write(out::writeEndElement);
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
    return add(name, NOT_XML.matcher(value).replaceAll("?"));
  }

  /** The library writes control characters as they are, and a parser would read CR as LF. */
  private XmlWriter text(String value) {
    return write(() -> {
      int from = 0;
      for (int i = 0; i < value.length(); i++) {
        if (value.charAt(i) < ' ') {
          out.writeCharacters(value.substring(from, i));
          out.writeEntityRef("#" + (int) value.charAt(i));
          from = i + 1;
        }
      }
      out.writeCharacters(value.substring(from));
    });
  }

  private XmlWriter write(Step step) {
    try {
      step.run();
      return this;
    } catch (XMLStreamException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Ends all open elements. */
  public byte[] finish() {
    write(out::writeEndDocument).write(out::flush);
    return text.toString().getBytes(UTF_8);
  }
}
