package dev.ashlar.cli.process;

import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.linux.BootId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.Optional;

/**
 * A file that contains only the pid of an Ashlar process. Pids are reused, so the pid counts only
 * if the process runs Ashlar and has the start time recorded in a hidden sibling file.
 */
public record PidFile(Path file) {
  /** The index of field 22 of /proc/PID/stat (ticks since boot), counted after the command name. */
  private static final int START_TIME = 19;

  /** Start times derive from the wall clock, which may have been adjusted slightly since. */
  private static final long SLACK_MS = 5_000;

  /** Writes the pid of this process. */
  public void claim() throws IOException {
    claim(ProcessHandle.current().pid());
  }

  /** Writes the pid of an Ashlar process. */
  public void claim(long pid) throws IOException {
    Path parent = file.toAbsolutePath().getParent();
    if (parent != null) {
      Files.createDirectories(parent);
    }
    Files.writeString(start(), started(pid));
    Path fresh = file.resolveSibling("." + file.getFileName() + ".new");
    // Not synced: a pid means nothing after a crash, and its directory may not be readable.
    Files.move(Files.writeString(fresh, pid + "\n"), file, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Removes the file if it names this process. */
  public void release() throws IOException {
    Optional<Long> pid = pid();
    if (pid.isPresent() && pid.get() == ProcessHandle.current().pid()) {
      Files.deleteIfExists(file);
      Files.deleteIfExists(start());
    }
  }

  private Path start() {
    return file.resolveSibling("." + file.getFileName() + ".start");
  }

  /**
   * Returns the boot id and the process's start time since boot, which clock changes do not affect.
   * Empty if they are unavailable.
   */
  static String started(long pid) {
    try {
      String stat =
          Files.readString(Path.of("/proc", "" + pid, "stat"), StandardCharsets.ISO_8859_1);
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
      return BootId.read() + " " + fields[START_TIME];
    } catch (IOException | IndexOutOfBoundsException e) {
      return "";
    }
  }

  /** The process, if it still runs. */
  public Optional<ProcessHandle> process() throws IOException {
    Optional<ProcessHandle> process =
        pid().flatMap(ProcessHandle::of).filter(ProcessHandle::isAlive);
    return process.isPresent() && isOurs(process.get()) ? process : Optional.empty();
  }

  private Optional<Long> pid() throws IOException {
    try {
      return Optional.of(
          Long.parseLong(Files.readString(file, StandardCharsets.ISO_8859_1).strip()));
    } catch (NoSuchFileException | NumberFormatException e) {
      return Optional.empty();
    }
  }

  private boolean isOurs(ProcessHandle process) throws IOException {
    String recorded = Files.exists(start()) ? Files.readString(start()) : "";
    if (!recorded.isEmpty() && !recorded.equals(started(process.pid()))) {
      return false;
    }
    Optional<Instant> started = process.info().startInstant();
    if (recorded.isEmpty()
        && started.isPresent()
        && Files.exists(file)
        && started.get().toEpochMilli() > Files.getLastModifiedTime(file).toMillis() + SLACK_MS) {
      return false;
    }
    return commandLine(process).contains(ProgramInfo.MAIN_CLASS);
  }

  private static String commandLine(ProcessHandle process) {
    try {
      return new String(
          Files.readAllBytes(Path.of("/proc", "" + process.pid(), "cmdline")),
          StandardCharsets.UTF_8);
    } catch (IOException e) {
      return process.info().commandLine().orElse("");
    }
  }
}
