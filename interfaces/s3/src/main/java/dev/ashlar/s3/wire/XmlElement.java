package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.StringReader;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.List;
import java.util.MissingResourceException;
import java.util.stream.Stream;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamConstants;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;
import org.jspecify.annotations.Nullable;

/** An element of a request's document. A document cannot have a DTD, and so has no entities. */
public record XmlElement(String name, String text, List<XmlElement> children) {
  private static final int MAX_DEPTH = 8;

  /** Enough for 10,000 parts with their checksums. */
  private static final int MAX_ELEMENTS = 50_000;

  public static XmlElement parse(byte[] document, String root) throws S3Exception {
    XMLInputFactory factory = XMLInputFactory.newDefaultFactory();
    factory.setProperty(XMLInputFactory.SUPPORT_DTD, false);
    factory.setProperty(XMLInputFactory.IS_SUPPORTING_EXTERNAL_ENTITIES, false);
    try {
      // Decode first, because the parser would print encoding errors to standard error.
      String text = UTF_8.newDecoder().decode(ByteBuffer.wrap(document)).toString();
      XMLStreamReader reader =
          factory.createXMLStreamReader(
              new StringReader(text.startsWith("\uFEFF") ? text.substring(1) : text));
      List<XmlElement> roots = read(reader, "", 0, new int[1]).children;
      if (roots.size() != 1 || !roots.getFirst().name.equals(root)) {
        throw new XMLStreamException("Its root is another element");
      }
      return roots.getFirst();
    } catch (XMLStreamException | CharacterCodingException | MissingResourceException e) {
      throw S3Error.MALFORMED_XML.because(
          "The body must be a " + root + " document in UTF-8: " + e.getMessage(), e);
    }
  }

  private static XmlElement read(XMLStreamReader reader, String name, int depth, int[] count)
      throws XMLStreamException {
    if (depth > MAX_DEPTH || ++count[0] > MAX_ELEMENTS) {
      throw new XMLStreamException("It has too many elements");
    }
    StringBuilder text = new StringBuilder();
    List<XmlElement> children = new ArrayList<>();
    while (true) {
      switch (reader.next()) {
        case XMLStreamConstants.START_ELEMENT ->
            children.add(read(reader, reader.getLocalName(), depth + 1, count));
        case XMLStreamConstants.CHARACTERS, XMLStreamConstants.CDATA, XMLStreamConstants.SPACE ->
            text.append(reader.getText());
        case XMLStreamConstants.DTD, XMLStreamConstants.ENTITY_REFERENCE ->
            throw new XMLStreamException("A DTD is not allowed");
        case XMLStreamConstants.END_ELEMENT, XMLStreamConstants.END_DOCUMENT -> {
          return new XmlElement(name, text.toString(), children);
        }
        default -> {}
      }
    }
  }

  /** Returns a copy with another child. */
  public XmlElement with(String child, String value) {
    XmlElement added = new XmlElement(child, value, List.of());
    return new XmlElement(name, text, Stream.concat(children.stream(), Stream.of(added)).toList());
  }

  public List<XmlElement> all(String child) {
    return children.stream().filter(element -> element.name.equals(child)).toList();
  }

  public List<String> texts(String child) {
    return all(child).stream().map(XmlElement::text).toList();
  }

  public @Nullable String optional(String child) {
    List<String> texts = texts(child);
    return texts.isEmpty() ? null : texts.getFirst();
  }

  public String required(String child) throws S3Exception {
    String value = optional(child);
    if (value == null) {
      throw S3Error.MALFORMED_XML.because(name + " lacks " + child);
    }
    return value;
  }
}
