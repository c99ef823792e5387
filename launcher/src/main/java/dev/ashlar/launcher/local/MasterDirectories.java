package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Detects and replaces masters of a local cluster that lost their directory. Such a master has
 * forgotten its Raft vote and log, so it must be replaced by one with a new name.
 */
final class MasterDirectories {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(20);

  private MasterDirectories() {}

  /**
   * Returns the indexes, from 1, of the masters of a formed cluster whose directory is empty.
   *
   * @throws FailedException if no majority of masters is intact
   */
  static List<Integer> wiped(ClusterDirectory directory, ClusterSettings settings)
      throws IOException {
    List<Integer> wiped = new ArrayList<>();
    for (int i = 1; i <= settings.masters(); i++) {
      if (empty(directory.master(settings.masterNames().get(i - 1)))) {
        wiped.add(i);
      }
    }
    if (wiped.size() * 2 >= settings.masters() && !wiped.isEmpty()) {
      throw new FailedException(
          String.join(", ", wiped.stream().map(i -> settings.masterNames().get(i - 1)).toList())
              + " of "
              + Plural.of(settings.masters(), "master")
              + " lost the data in "
              + directory.root().resolve("masters")
              + ": bring the directories back, or run "
              + ShellWords.command("ashlar recover --dir %s", directory.root()));
    }
    return wiped;
  }

  private static boolean empty(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return true;
    }
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.findAny().isEmpty();
    }
  }

  /**
   * Asks the other masters to replace the old master with the new one, which is already running.
   * Retries until the timeout.
   *
   * @param index the master's index, from 1; the settings already have its new name
   */
  static void replace(
      ClusterSettings settings,
      @Nullable Credentials credentials,
      int index,
      String old,
      Supplier<String> dead)
      throws IOException, InterruptedException {
    List<String> others =
        IntStream.rangeClosed(1, settings.masters())
            .filter(i -> i != index)
            .mapToObj(i -> ClusterSettings.HOST + ":" + settings.masterPort(i))
            .toList();
    String raft = ClusterSettings.HOST + ":" + settings.raftPort(index);
    String client = ClusterSettings.HOST + ":" + settings.masterPort(index);

    try (AshlarFileSystem fs =
        AshlarFileSystem.connect(
            ClientConfig.of(others).withMasterDeadline(MASTER_DEADLINE), credentials)) {
      new Retry(RealWorld.INSTANCE, TIMEOUT, _ -> dead.get().isEmpty())
          .run(() ->
              fs.admin()
                  .administer(
                      new AdminRequest.ReplaceMaster(
                          old, settings.masterNames().get(index - 1), raft, client)));
    } catch (AshlarException e) {
      throw new FailedException(
          "The other masters did not accept "
              + settings.masterNames().get(index - 1)
              + " as a replacement for "
              + old
              + ": "
              + e.getMessage()
              + " "
              + dead.get(),
          e);
    }
  }
}
