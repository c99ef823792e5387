package dev.ashlar.launcher;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** How this program starts another process of itself. */
final class JavaCommand {
  /** The parent pom's jvm.flags, without the Vector API; bin/ashlar has them too. */
  static final List<String> FLAGS =
      List.of(
          "--enable-native-access=ALL-UNNAMED",
          "--sun-misc-unsafe-memory-access=allow",
          "--add-opens=java.base/java.nio=ALL-UNNAMED",
          "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED");

  /** Much memory is better left to the page cache. */
  private static final List<String> COMMON =
      List.of(
          "-XX:+UseSerialGC",
          "-Xlog:disable",
          "-Xlog:all=error:stderr",
          "-Xlog:aot*=off",
          "-Xlog:cds*=off",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:ArchiveRelocationMode=0", // the cache's pages stay shared between processes
          "-XX:-AOTAdapterCaching", // cached machine code may need instructions this CPU lacks
          "-XX:TrimNativeHeapInterval=10000", // else what a compiler took once is kept for good
          "-XX:-AOTReplayTraining", // compiling what another run found hot delays a start
          "-XX:+UseTransparentHugePages", // for heap and code: a tenth less CPU for small requests
          "-Xss512k");

  /** Where the start script keeps the caches of classes. */
  private static final String CACHES = "ashlar.caches";

  /** Set for test tools, whose own classes stay off the class path of the servers they start. */
  private static final String LAUNCHER_JAR = "ashlar.launcher";

  /**
   * C2 waits 200 times as long as usual, except with the codec's loops, which it vectorizes. The
   * start script has the same flags for transfers.
   */
  static final List<String> LATE_C2 =
      List.of(
          "-XX:CompileCommand=quiet",
          "-XX:CompileCommand=CompileThresholdScaling,dev.ashlar.erasure.Row*::*,0.005",
          "-XX:-C1UpdateMethodData", // C1 code runs for long, so it must not pay for profiling
          "-XX:Tier3InvokeNotifyFreqLog=17", // nor for frequent checks of the thresholds
          "-XX:Tier3BackedgeNotifyFreqLog=20",
          "-XX:Tier4InvocationThreshold=1000000",
          "-XX:Tier4MinInvocationThreshold=120000",
          "-XX:Tier4CompileThreshold=3000000",
          "-XX:Tier4BackEdgeThreshold=1000000000");

  /** MiB of the old generation at the start: a JVM whose cache's objects do not fit ends. */
  private static final int CACHED_OBJECTS = 16;

  private static final Path SETSID = Path.of("/usr/bin/setsid");

  /**
   * What a process is for, and so how it is compiled. A {@link Rehearsal} records a cache of
   * classes for each.
   */
  enum Kind {
    /** Clients within: with the Vector API, which keeps the JVM from archiving its modules. */
    FULL,

    /** A master: both compilers, and nothing to encode. */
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

    private List<String> flags() {
      return switch (this) {
        case FULL ->
            List.of(
                "--add-modules=jdk.incubator.vector",
                "--add-opens=java.base/java.io=ALL-UNNAMED"); // as the cache was made with
        case MASTER ->
            List.of(
                // A third of a master's first minute goes to the second compiler, most of it for
                // what was put into one another; the code is as fast with less of that.
                "-XX:InlineSmallCode=1000",
                "-XX:FreqInlineSize=100",
                "-Dio.netty.allocator.maxOrder=7"); // messages are small: memory by 1 MiB
        case LIGHT, SECURE -> List.of("-XX:TieredStopAtLevel=1");
        case SERVER ->
            List.of(
                // A server takes few pieces a second: by the usual counts it would interpret what
                // it does for them for gigabytes. For all code, a start would cost a fifth more.
                "-XX:CompileCommand=quiet",
                "-XX:CompileCommand=CompileThresholdScaling,dev.ashlar.*::*,0.1",
                "-XX:CompileCommand=CompileThresholdScaling,io.netty.*::*,0.1",
                // Making stubs for LMDB is a fifth of a start, for a few calls a block.
                "-Djnr.ffi.asm.enabled=false",
                "-Dio.netty.allocator.maxOrder=7"); // large pieces have their own pool
      };
    }

    /** Its cache of classes in this directory. */
    Path cache(Path dir) {
      return dir.resolve(name().toLowerCase(Locale.ROOT) + ".aot");
    }
  }

  private JavaCommand() {}

  /**
   * Memory of a process, in MiB.
   *
   * @param young part of the heap for new objects, which is touched whole before any is collected
   * @param direct most off-heap buffer memory
   */
  record Memory(int heap, int young, int direct) {}

  /**
   * Servers in a process of its own session: a key pressed on the terminal, or its end, does not
   * reach it.
   */
  static List<String> server(Kind kind, Memory memory, List<String> arguments) {
    List<String> command = new ArrayList<>();
    if (Files.isExecutable(SETSID)) {
      command.add(SETSID.toString());
    }
    command.addAll(java(kind));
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
    command.add("-XX:+ExitOnOutOfMemoryError");
    return withProgram(command, arguments);
  }

  /** A process that leaves its kind's cache of classes in {@code dir} when it ends. */
  static List<String> recording(Kind kind, Path dir, List<String> arguments) {
    List<String> command = java(kind);
    command.add("-XX:AOTCacheOutput=" + kind.cache(dir));
    command.add("-Xmx512m"); // a cache suits only heaps with the same size of pointers
    return withProgram(command, arguments);
  }

  private static List<String> java(Kind kind) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(kind.flags());
    if (kind == Kind.SERVER) {
      command.addAll(LATE_C2); // last, because the last matching CompileCommand wins
    }
    command.addAll(FLAGS);
    command.addAll(COMMON);
    return command;
  }

  private static List<String> withProgram(List<String> command, List<String> arguments) {
    String classPath = System.getProperty(LAUNCHER_JAR, System.getProperty("java.class.path"));
    command.addAll(List.of("-cp", classPath, Main.class.getName()));
    command.addAll(arguments);
    return command;
  }
}
