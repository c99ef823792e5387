package dev.ashlar.linux;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Reads /proc and /sys, such as the facts about a thread that FUSE requests do not carry. Entries
 * vanish at any time, so one that cannot be read counts as empty.
 */
public final class ProcFs {
  private static final long SIGKILL_MASK = 1 << 8;
  private static final long RWF_NOAPPEND = 0x20;
  private static final String PWRITEV2 =
      System.getProperty("os.arch").equals("amd64") ? "328" : "287";

  private static final Set<String> RENAMES =
      System.getProperty("os.arch").equals("amd64")
          ? Set.of("82", "264", "316")
          : Set.of("38", "276");

  /** How often to poll a thread that is still running. It sleeps soon after sending a request. */
  private static final int MAX_READS = 100;

  private static final long PAUSE_NS = 100_000;

  private ProcFs() {}

  /** The kernel marks a thread that got a fatal signal with a pending SIGKILL. */
  public static boolean isBeingKilled(int pid) {
    return status(pid, "SigPnd:")
        .anyMatch(mask -> (Long.parseUnsignedLong(mask, 16) & SIGKILL_MASK) != 0);
  }

  public static boolean hasSupplementaryGroup(int pid, int gid) {
    return status(pid, "Groups:").anyMatch(Integer.toUnsignedString(gid)::equals);
  }

  /** Whether a thread waits in pwritev2(2) with RWF_NOAPPEND. Needs the right to trace it. */
  public static boolean writesWithoutAppend(int pid) {
    String[] words = systemCall(pid);
    return words.length > 6
        && words[0].equals(PWRITEV2)
        && (Long.parseUnsignedLong(words[6].substring(2), 16) & RWF_NOAPPEND) != 0;
  }

  /** False if the thread is known to wait in another system call. */
  public static boolean mayBeRenaming(int pid) {
    String[] words = systemCall(pid);
    return words.length <= 6 || RENAMES.contains(words[0]);
  }

  /** The number of the call in which a thread waits, and then its six arguments. */
  private static String[] systemCall(int pid) {
    String call = read(pid, "syscall");
    for (int i = 1; i < MAX_READS && call.equals("running"); i++) {
      LockSupport.parkNanos(PAUSE_NS);
      call = read(pid, "syscall");
    }
    return call.split(" ", -1);
  }

  private static Stream<String> status(int pid, String field) {
    return words(Path.of("/proc/" + pid, "status"), field);
  }

  /** The words after the label of a line, such as "Groups:". */
  public static Stream<String> words(Path file, String field) {
    return read(file)
        .lines()
        .filter(line -> line.startsWith(field))
        .flatMap(line -> Stream.of(line.substring(field.length()).strip().split(" ", -1)));
  }

  public static String read(long pid, String file) {
    return read(Path.of("/proc/" + pid, file));
  }

  public static String read(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).strip();
    } catch (IOException e) {
      return ""; // its process has ended, is in another PID namespace, or belongs to another user
    }
  }

  public static List<String> entries(Path directory) {
    String[] names = new File(directory.toString()).list();
    return names == null ? List.of() : List.of(names);
  }

  /** Like {@link #entries}, with the directory before each name. */
  public static List<Path> paths(Path directory) {
    return entries(directory).stream().map(directory::resolve).toList();
  }

  public static String linkTarget(Path link) {
    try {
      return Files.readSymbolicLink(link).toString();
    } catch (IOException e) {
      return "";
    }
  }
}
