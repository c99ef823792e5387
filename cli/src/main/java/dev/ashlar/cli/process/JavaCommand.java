package dev.ashlar.cli.process;

import dev.ashlar.cli.ProgramInfo;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Builds the JVM command lines with which Ashlar starts its own processes. */
public final class JavaCommand {

  /** The system property with the directory of the AOT caches. */
  private static final String CACHES = "ashlar.caches";

  /** Set for test tools, whose own classes stay off the class path of the servers they start. */
  private static final String LAUNCHER_JAR = "ashlar.launcher";

  /** Initial old generation in MiB. The JVM exits if the AOT cache's objects do not fit. */
  private static final int CACHED_OBJECTS = 16;

  /** The release whose flags {@code roles.flags} has. */
  private static final int TESTED_JDK = 25;

  /** What children take from ASHLAR_JAVA_OPTS. An agent's port would be in use by their parent. */
  private static final Pattern INHERITED =
      Pattern.compile("-Xmx.+|-XX:MaxDirectMemorySize=.+|-D(ashlar|lmdbjava|java[.]io)[.].+");

  private static final Path SETSID = Path.of("/usr/bin/setsid");

  /**
   * The role of a process, which selects its section of {@code roles.flags}. {@code AotTraining}
   * records an AOT cache for each role.
   */
  public enum Kind {
    /** A long-running process with a client. */
    FULL,

    /** A master that shares its machine with the other servers of its cluster. */
    MASTER,

    /**
     * A chunk server spends its time in the kernel, on checksums and on copying. C2 speeds up none
     * of these, so it starts late.
     */
    SERVER,
    /** A short command. */
    LIGHT,
    /** A short command with credentials. Plain commands should not load the TLS classes. */
    SECURE;

    /** Returns the path of this role's AOT cache in a directory. */
    public Path cache(Path dir) {
      return dir.resolve(role() + ".aot");
    }

    private String role() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private JavaCommand() {}

  /**
   * The memory limits of a process, in MiB.
   *
   * @param young the young generation, which is touched entirely before the first collection
   * @param direct the limit for off-heap buffers
   */
  public record Memory(int heap, int young, int direct) {}

  /**
   * Returns the command for a server. It runs in a new session, so that Ctrl-C or a hangup of the
   * terminal does not reach it.
   */
  public static List<String> server(Kind kind, Memory memory, List<String> arguments) {
    return server(kind, "", memory, arguments);
  }

  /** Like {@link #server}, for an NBD gateway. */
  public static List<String> gateway(Memory memory, List<String> arguments) {
    return server(Kind.FULL, "nbd", memory, arguments);
  }

  /** Like {@link #server}, for a process that copies data in large requests. */
  public static List<String> transfer(Memory memory, List<String> arguments) {
    return server(Kind.FULL, "transfer", memory, arguments);
  }

  /** Like {@link #server}, for an S3 gateway, which returns freed memory sooner. */
  public static List<String> s3Gateway(Memory memory, List<String> arguments) {
    return server(Kind.FULL, "s3", memory, arguments);
  }

  private static List<String> server(
      Kind kind, String gateway, Memory memory, List<String> arguments) {
    List<String> command = new ArrayList<>();
    if (Files.isExecutable(SETSID)) {
      command.add(SETSID.toString());
    }
    command.addAll(java("child", "daemon", kind.role(), gateway));
    String caches = System.getProperty(CACHES);
    if (caches != null) {
      Path cache = kind.cache(Path.of(caches));
      if (Files.isReadable(cache)) {
        command.add("-XX:AOTCache=" + cache);
      }
      command.add("-D" + CACHES + "=" + caches);
    }
    command.add("-Xms" + (memory.young + CACHED_OBJECTS) + "m");
    command.add("-Xmx" + memory.heap + "m");
    command.add("-Xmn" + memory.young + "m");
    command.add("-XX:MaxDirectMemorySize=" + memory.direct + "m");
    Stream.of(System.getenv().getOrDefault("ASHLAR_JAVA_OPTS", "").split("\\s+"))
        .filter(INHERITED.asMatchPredicate())
        .forEach(command::add);
    return withProgram(command, arguments);
  }

  /** Returns the command for a process that writes its AOT cache to {@code dir} on exit. */
  public static List<String> recording(Kind kind, Path dir, List<String> arguments) {
    List<String> command = java("child", kind.role());
    command.add("-XX:AOTCacheOutput=" + kind.cache(dir));
    command.add("-Xmx512m"); // a cache requires the same pointer compression
    return withProgram(command, arguments);
  }

  /** This JVM's program, with the flags of some roles. bin/ashlar reads the same files. */
  private static List<String> java(String... roles) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    boolean applies = true;
    for (String line : (resource("required.flags") + resource("roles.flags")).lines().toList()) {
      if (line.startsWith("[")) {
        List<String> section = List.of(line.substring(1, line.length() - 1).split(" "));
        applies =
            Stream.of(roles).anyMatch(section::contains)
                || (section.contains("newer-jdk") && Runtime.version().feature() > TESTED_JDK);
      } else if (applies && line.startsWith("-")) {
        command.add(line);
      }
    }
    return command;
  }

  private static String resource(String name) {
    try (InputStream in = JavaCommand.class.getResourceAsStream(name)) {
      return new String(Objects.requireNonNull(in, name).readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException("Cannot read " + name + " from Ashlar's jars", e);
    }
  }

  private static List<String> withProgram(List<String> command, List<String> arguments) {
    String classPath = System.getProperty(LAUNCHER_JAR, System.getProperty("java.class.path"));
    command.addAll(List.of("-cp", classPath, ProgramInfo.MAIN_CLASS));
    command.addAll(arguments);
    return command;
  }
}
