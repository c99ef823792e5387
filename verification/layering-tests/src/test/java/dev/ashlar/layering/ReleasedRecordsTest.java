package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.reflect.AccessFlag;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A new component breaks the record patterns of older programs, which japicmp does not notice. */
@Tag("extended")
class ReleasedRecordsTest {
  /** The library returns no requests, no replies of chunk servers, and no orders for them. */
  private static final Pattern OFFERED =
      Pattern.compile(
          "dev/ashlar/(client|erasure|protocol|replication|volume)/(?!.*(internal/|Request[$]|ChunkReply[$]|MasterReply[$](Orders|Task[$]))).*[.]class");

  @Test
  void releasedRecordsKeepTheirComponents() throws IOException {
    String releases = System.getenv("ASHLAR_RELEASES");
    assumeTrue(releases != null, "set ASHLAR_RELEASES to the output of .ci/build-release 0.6.0");
    List<String> changed = new ArrayList<>();
    int records = 0;
    for (String module : List.of("client", "erasure", "protocol", "volume")) {
      try (JarFile jar = new JarFile(Path.of(releases, "0.6.0", module + "-0.6.0.jar").toFile())) {
        for (JarEntry entry :
            jar.stream().filter(each -> OFFERED.matcher(each.getName()).matches()).toList()) {
          List<String> released = components(jar.getInputStream(entry));
          if (!released.isEmpty()) {
            records++;
            if (!released.equals(
                components(ClassLoader.getSystemResourceAsStream(entry.getName())))) {
              changed.add(entry.getName());
            }
          }
        }
      }
    }
    assertTrue(records > 100, "found " + records);
    assertEquals(List.of(), changed);
  }

  /** Returns none unless the class is a public record. */
  private static List<String> components(InputStream classFile) throws IOException {
    try (classFile) {
      ClassModel type = classFile == null ? null : ClassFile.of().parse(classFile.readAllBytes());
      return type == null || !type.flags().has(AccessFlag.PUBLIC)
          ? List.of()
          : type.findAttribute(Attributes.record()).stream()
              .flatMap(record -> record.components().stream())
              .map(component -> component.name() + " " + component.descriptor())
              .toList();
    }
  }
}
