package dev.ashlar.block.mapping;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.protocol.internal.concurrent.BackgroundCall;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;

/**
 * The directory of a supervisor process and its gateway process, which serve a set of mappings. A
 * mapping that runs in the foreground is a mapping set by itself and has one directory for both.
 */
record MappingSet(Path directory) {
  /** The requests to a supervisor. It answers with an empty line, or with an error. */
  enum Request {
    SERVE,
    STOP,
    PING
  }

  private static final Duration SERVE_TIMEOUT = Duration.ofMinutes(6);
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);

  String name() {
    return directory.getFileName().toString();
  }

  /** Only root can reach the sockets. */
  void create() throws IOException {
    Files.createDirectories(directory);
    Files.createDirectories(
        directory.resolve("private"),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
  }

  /** Other hosts recognise a mapping by this path; see {@code Recall.isMapping}. */
  UnixDomainSocketAddress gatewaySocket() {
    return UnixDomainSocketAddress.of(directory.resolve("private", "nbd"));
  }

  UnixDomainSocketAddress supervisorSocket() {
    return UnixDomainSocketAddress.of(directory.resolve("private", "ctl"));
  }

  Path settingsFile() {
    return directory.resolve("private", "settings");
  }

  PidFile supervisor() {
    return new PidFile(directory.resolve("supervisor.pid"));
  }

  PidFile gateway() {
    return new PidFile(directory.resolve("gateway.pid"));
  }

  void send(Request request, String label, String volume) throws IOException, InterruptedException {
    try (SocketChannel socket = SocketChannel.open(supervisorSocket())) {
      socket.write(UTF_8.encode(request + " " + label + "\n"));
      String error = readLine(socket, request == Request.SERVE ? SERVE_TIMEOUT : STOP_TIMEOUT);
      if (!error.isEmpty()) {
        throw new FailedException(error);
      }
    } catch (TimeoutException e) {
      throw new FailedException(
          "The supervisor of "
              + volume
              + " does not answer; see 'ashlar volume mapped' and its log",
          e);
    }
  }

  /** Names a process of this set that runs but does not answer, as when it is frozen. */
  Optional<Mapping.Problem> probe() throws IOException, InterruptedException {
    Optional<ProcessHandle> silent =
        !answers(supervisorSocket(), Request.PING + " -\n")
            ? supervisor().process()
            : !answers(gatewaySocket(), "") ? gateway().process() : Optional.empty();
    return silent.map(process ->
        new Mapping.Problem(
            "hung",
            "Its process " + process.pid() + " does not answer; resume or kill that process"));
  }

  private static boolean answers(UnixDomainSocketAddress address, String request)
      throws InterruptedException {
    try {
      var _ =
          within(
              PROBE_TIMEOUT,
              () -> {
                try (SocketChannel socket = SocketChannel.open(address)) {
                  socket.write(UTF_8.encode(request));
                  return socket.read(ByteBuffer.allocate(1));
                }
              });
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (IOException e) {
      return true; // it has ended, or the caller is not root
    }
  }

  static String readLine(SocketChannel socket, Duration timeout)
      throws IOException, InterruptedException, TimeoutException {
    return within(
            timeout,
            () ->
                Optional.ofNullable(
                    new BufferedReader(Channels.newReader(socket, UTF_8)).readLine()))
        .orElseThrow(() -> new EOFException("The mapping's supervisor has ended; see its log"));
  }

  /** Gives a timeout to a call on a socket, which is closed if that expires. */
  static <T> T within(Duration timeout, Callable<T> call)
      throws IOException, InterruptedException, TimeoutException {
    try (BackgroundCall<T> running = new BackgroundCall<>("mapping-call", call)) {
      return running.await(timeout).orElseThrow(TimeoutException::new);
    }
  }

  /** Ends both processes. The supervisor holds no data. */
  void stop() throws IOException, InterruptedException {
    stop(supervisor(), Duration.ZERO);
    stop(gateway(), STOP_TIMEOUT);
  }

  /** Asks a process to end, kills it after the grace period, and waits until it has ended. */
  static void stop(PidFile file, Duration grace) throws IOException, InterruptedException {
    ProcessHandle process = file.process().orElse(null);
    if (process == null || process.equals(ProcessHandle.current())) {
      return;
    }
    Calls.Call<Boolean, IOException> ended = () -> file.process().isEmpty();
    if (grace.isPositive() && process.destroy() && Deadline.await(grace, ended)) {
      return;
    }
    process.destroyForcibly();
    if (!Deadline.await(STOP_TIMEOUT, ended)) {
      throw new FailedException("Process " + process.pid() + " was killed but does not end");
    }
  }
}
