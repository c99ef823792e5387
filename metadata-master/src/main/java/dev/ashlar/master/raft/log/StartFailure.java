package dev.ashlar.master.raft.log;

import dev.ashlar.lmdb.LmdbLibrary;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.store.EnvironmentFaults;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.EnvironmentException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.process.BindFailure;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.ratis.protocol.exceptions.ChecksumException;
import org.jspecify.annotations.Nullable;

/** Builds the errors that tell the operator why a master cannot start and how to fix it. */
public final class StartFailure {
  private StartFailure() {}

  /**
   * The error for acknowledged state that was lost or changed.
   *
   * @param problem the damage and its location, as a sentence fragment
   */
  public static AshlarException damaged(RaftSetup setup, String problem) {
    return new AshlarException(
        ErrorCode.CORRUPT,
        "Master "
            + setup.name()
            + " is damaged and cannot rejoin the cluster: "
            + problem
            + ". Nothing was changed. "
            + replace(setup.name()));
  }

  /**
   * The error for a log whose tail is unreadable after a reboot.
   *
   * @param last the last valid entry
   */
  static AshlarException torn(RaftSetup setup, @Nullable Path file, long last) {
    return new AshlarException(
        ErrorCode.CORRUPT,
        "The end of the Raft log of master "
            + setup.name()
            + " in "
            + file
            + " is unreadable after entry "
            + last
            + ": it was being written when the machine stopped, or is damaged, and other masters may rely on it. Nothing was changed. "
            + replace(setup.name())
            + ". If no majority of masters can start, use --accept-torn-end, which may lose the most recent changes");
  }

  private static String replace(String name) {
    return "Give this master an empty directory and a new name, run "
        + ShellWords.command("ashlar masters replace %s NEW-NAME RAFT-ADDRESS CLIENT-ADDRESS", name)
        + " against a running master, and start it with --join. If no majority of masters is left, run 'ashlar recover'";
  }

  private static AshlarException environment(RaftSetup setup, Throwable failure) {
    if (failure instanceof EnvironmentException) {
      return new AshlarException(
          ErrorCode.UNAVAILABLE,
          "Master " + setup.name() + " cannot start: " + failure.getMessage(),
          failure);
    }
    String reason =
        failure instanceof AccessDeniedException denied
            ? "no read and write access to " + denied.getFile()
            : String.valueOf(failure.getMessage());
    return new AshlarException(
        ErrorCode.UNAVAILABLE,
        "Master "
            + setup.name()
            + " cannot start: "
            + reason
            + ". This is a problem of the host, not of the data: keep "
            + setup.dir()
            + ", correct the cause and start the master again",
        failure);
  }

  /** Must precede the damage checks, because an inaccessible file would look missing. */
  public static void checkEnvironment(RaftSetup setup) throws AshlarException {
    try {
      LmdbLibrary.load();
      requireAccess(setup.dir().resolve("raft"));
      requireAccess(setup.dir().resolve("live"));
    } catch (IOException | LinkageError e) {
      throw environment(setup, e);
    }
  }

  private static void requireAccess(Path path) throws IOException {
    if (!Files.exists(path)) {
      return;
    }
    boolean directory = Files.isDirectory(path);
    if (!Files.isReadable(path)
        || directory && !(Files.isWritable(path) && Files.isExecutable(path))) {
      throw new AccessDeniedException(path.toString());
    }
    if (directory) {
      try (DirectoryStream<Path> children = Files.newDirectoryStream(path)) {
        for (Path child : children) {
          requireAccess(child);
        }
      }
    }
  }

  public static AshlarException explain(RaftSetup setup, Throwable failure) {
    Path dir = setup.dir().resolve("raft");
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof AshlarException a) {
        return a;
      }
      if (t instanceof ChecksumException) {
        return damaged(setup, dir + " does not match its checksums (" + t.getMessage() + ")");
      }
      if (t instanceof OverlappingFileLockException) {
        return new AshlarException(
            ErrorCode.UNAVAILABLE,
            "The directory "
                + setup.dir()
                + " is in use by another master process; stop that one first",
            failure);
      }
    }
    if (EnvironmentFaults.caused(failure)) {
      return environment(setup, failure);
    }
    return new AshlarException(
        ErrorCode.UNAVAILABLE,
        "Raft of master " + setup.name() + " in " + dir + " cannot start: " + failure,
        failure);
  }

  /**
   * Tests the port beforehand. If it is in use, Ratis reports a verbose error and leaks threads.
   */
  public static void checkPort(String name, InetSocketAddress address) throws AshlarException {
    try (ServerSocket probe = new ServerSocket()) {
      probe.setReuseAddress(true);
      probe.bind(address);
    } catch (IOException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "Master "
              + name
              + " cannot listen for other masters on "
              + BindFailure.describe(address, e),
          e);
    }
  }
}
