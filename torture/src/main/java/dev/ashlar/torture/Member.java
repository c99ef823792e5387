package dev.ashlar.torture;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** One master or chunk server: its process, and the disks below it. For one thread. */
final class Member implements AutoCloseable {
  private static final long END_S = 30;
  private static final int LAST_LINES = 12;

  private String name;
  final int index;
  final boolean master;
  private final List<Disk> disks;
  private final Path log;
  private List<String> command;
  private @Nullable Process process;
  private boolean paused;
  private boolean ending;
  private int weak;

  /**
   * @param command starts the process
   */
  Member(String name, int index, boolean master, List<Disk> disks, Path log, List<String> command) {
    this.name = name;
    this.index = index;
    this.master = master;
    this.disks = List.copyOf(disks);
    this.log = log;
    this.command = List.copyOf(command);
  }

  /** Under which the cluster knows it. */
  String name() {
    return name;
  }

  /** From its next start on another one is in this place. */
  void become(String successor, List<String> itsCommand) {
    name = successor;
    command = List.copyOf(itsCommand);
  }

  List<Disk> disks() {
    return disks;
  }

  /**
   * The one of its disks that may fail for now: a policy tolerates so many disks, and servers that
   * are hurt are counted.
   */
  Disk weakDisk() {
    return disks.get(weak);
  }

  /** The turn of the next of its disks to fail. */
  void nextWeakDisk() {
    weak = (weak + 1) % disks.size();
  }

  void start() throws IOException {
    ending = false;
    paused = false;
    disks.forEach(Disk::forgetFailedSyncs); // who met them is gone
    process =
        new ProcessBuilder(command)
            .directory(log.resolveSibling(".").toFile()) // for what a crashed JVM leaves
            .redirectInput(new java.io.File("/dev/null"))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(console().toFile()))
            .start();
  }

  private Path console() {
    return log.resolveSibling(log.getFileName() + ".console");
  }

  boolean running() {
    Process p = process;
    return p != null && p.isAlive();
  }

  /** Whether it ended though nobody ended it. */
  boolean endedByItself() {
    return !running() && !ending;
  }

  /** From now on it may end by itself, for what is done to it. */
  void mayEnd() {
    ending = true;
  }

  /** SIGKILL; returns when it is gone. */
  void kill() throws IOException {
    ending = true;
    Process p = process;
    if (p != null) {
      p.destroyForcibly();
      awaitEnd(p);
    }
  }

  /** SIGTERM; returns when it is gone. */
  void stop() throws IOException {
    ending = true;
    resume();
    Process p = process;
    if (p != null) {
      p.destroy();
      awaitEnd(p);
    }
  }

  private void awaitEnd(Process p) throws IOException {
    disks.forEach(Disk::letGo);
    try {
      if (!p.waitFor(END_S, TimeUnit.SECONDS)) {
        throw new IOException(name + " (process " + p.pid() + ") did not exit");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted while waiting for " + name + " to exit", e);
    }
  }

  /** SIGSTOP, until {@link #resume}. */
  void pause() throws IOException {
    Process p = process;
    if (p != null && p.isAlive()) {
      paused = true;
      Commands.run("kill", "-STOP", "" + p.pid());
    }
  }

  void resume() throws IOException {
    Process p = process;
    if (paused && p != null && p.isAlive()) {
      Commands.run("kill", "-CONT", "" + p.pid());
    }
    paused = false;
  }

  /** Kills it and loses what it did not sync; without a fault layer it is just killed. */
  void powerCut(RandomGenerator random) throws IOException {
    kill();
    for (Disk disk : disks) {
      disk.powerCut(random);
    }
  }

  /** Kills it and takes disks away; empty ones are in their places. */
  void destroy(List<Disk> gone, RandomGenerator random) throws IOException {
    powerCut(random);
    for (Disk disk : gone) {
      disk.destroy();
    }
  }

  /** Throws an exception that it met and should not have, as its log tells. */
  void mustHaveMetNoBug() throws IOException {
    for (Path file : List.of(console(), log)) {
      Optional<String> bug = Bugs.in(file);
      if (bug.isPresent()) {
        throw new AssertionError(
            name + " logged an internal error, see " + file + ":\n" + bug.get());
      }
    }
  }

  /** The last lines of its log, for a message. */
  String lastWords() {
    StringBuilder text = new StringBuilder();
    for (Path file : List.of(console(), log)) {
      try {
        List<String> lines = Files.readAllLines(file);
        text.append("== ").append(file).append('\n');
        lines
            .subList(Math.max(0, lines.size() - LAST_LINES), lines.size())
            .forEach(l -> text.append(l).append('\n'));
      } catch (IOException e) {
        text.append("== no ").append(file).append('\n');
      }
    }
    return text.toString();
  }

  @Override
  public void close() throws IOException {
    try {
      kill();
    } finally {
      for (Disk disk : disks) {
        disk.close();
      }
    }
  }
}
