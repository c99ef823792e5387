package dev.ashlar.protocol.message;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.codec.RetiredTags;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.testing.RandomRecords;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Every wire tag is registered, so that none is renumbered or reused by accident. */
class FormatsTest {
  @Test
  void everyTagIsRegistered() throws IOException {
    List<String> unregistered = new ArrayList<>();
    for (Class<?> family : List.of(Message.class, Command.class, MasterReply.Task.class)) {
      for (Class<?> type : RandomRecords.members(family)) {
        int tag = type.getAnnotation(Tag.class).value();
        unregistered.add(family.getSimpleName() + " " + tag + " " + type.getSimpleName());
      }
    }
    unregistered.removeAll(Files.readAllLines(SourceTree.ROOT.resolve("docs/design/tags.txt")));
    assertEquals(
        List.of(), unregistered, "Add new tags to docs/design/tags.txt; never change a number");
  }

  @Test
  void aRetiredRequestTellsItsSenderToUpgrade() throws IOException {
    List<String> tags = Files.readAllLines(SourceTree.ROOT.resolve("docs/design/tags.txt"));
    for (int tag : MasterRequest.class.getAnnotation(RetiredTags.class).value()) {
      assertEquals(
          List.of(true),
          tags.stream()
              .filter(line -> line.startsWith("Message " + tag + " "))
              .map(line -> line.endsWith("(retired)"))
              .toList());
      DecodeException e =
          assertThrows(
              DecodeException.class,
              () ->
                  RecordCodec.decodeTagged(
                      Message.class,
                      tag < 128
                          ? new byte[] {(byte) tag, 0}
                          : new byte[] {(byte) (tag | 128), (byte) (tag >> 7), 0}));
      assertEquals(FeatureLevel.tooOld("This client").getMessage(), e.getMessage());
    }
  }
}
