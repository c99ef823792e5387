package dev.ashlar.s3.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

class XmlWriterTest {
  @Test
  void writesControlCharactersAsS3Does() {
    byte[] document =
        new XmlWriter("Error")
            .add("Key", "<a&\r\1ü😀")
            .addDisplayed("Shown", "\1\n")
            .add("Empty", "")
            .start("Grantee")
            .type("Group")
            .finish();
    assertEquals(
        """
        <?xml version="1.0" encoding="UTF-8"?>
        <Error><Key>&lt;a&amp;&#13;&#1;ü😀</Key><Shown>?&#10;</Shown><Empty></Empty>\
        <Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group">\
        </Grantee></Error>\
        """,
        new String(document, UTF_8));
  }
}
