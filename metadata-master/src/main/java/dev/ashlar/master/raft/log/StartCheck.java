package dev.ashlar.master.raft.log;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.store.EnvironmentFaults;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.util.AtomicFileOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies, before Ratis opens the directory, that it still has everything that this master
 * acknowledged: each synced log entry, its vote and the membership. Otherwise the master must not
 * rejoin, because a majority might depend on what it lost.
 *
 * <p>A torn tail after the last acknowledged entry is handled as follows:
 *
 * <ul>
 *   <li>If the machine has not rebooted ({@link AcknowledgementFile#sameBoot}), the tail was being
 *       written when the process died and was never acknowledged. It is truncated.
 *   <li>After a reboot, the latest acknowledgement record may itself be lost. A partly unwritten
 *       entry is what a power cut leaves of an unsynced write, and is truncated. This requires an
 *       acknowledgement file, because a directory from an older release may have lost anything
 *       there.
 *   <li>A completely written but invalid entry may be acknowledged data that was damaged. The
 *       master refuses to start unless {@code --accept-torn-end} is given.
 * </ul>
 */
public final class StartCheck {
  public static final String CONF_FILE = "raft-meta.conf";

  /** The lock file of Ratis. Its content is irrelevant. */
  public static final String LOCK_FILE = "in_use.lock";

  private static final Logger LOG = LoggerFactory.getLogger(StartCheck.class);

  private final RaftSetup setup;
  private final AcknowledgementFile acknowledgements;
  private final AcknowledgementFile.Recorded recorded;
  private final Path current;

  private StartCheck(RaftSetup setup, AcknowledgementFile acknowledgements) {
    this.setup = setup;
    this.acknowledgements = acknowledgements;
    recorded = acknowledgements.recorded();
    current = current(setup);
  }

  /** Returns the Ratis directory with the log, vote and membership files. */
  public static Path current(RaftSetup setup) {
    return setup
        .dir()
        .resolve("raft")
        .resolve("log")
        .resolve(setup.group().toString())
        .resolve("current");
  }

  /**
   * Runs all checks. An accepted log ends cleanly and is durable, even if earlier syncs failed.
   *
   * @throws AshlarException if this master must not rejoin
   */
  public static LogVerifier.Outcome run(
      RaftSetup setup, AcknowledgementFile acknowledgements, StoredIndexes stored)
      throws IOException {
    return new StartCheck(setup, acknowledgements).run(stored);
  }

  /**
   * The log indexes that the snapshots and the store have reached; -1 for none.
   *
   * @param newest that of the newest snapshot, even if it is damaged
   * @param intact that of the newest intact snapshot
   * @param applied that of the store, if it is usable
   */
  public record StoredIndexes(long newest, long intact, long applied) {}

  private LogVerifier.Outcome run(StoredIndexes stored) throws IOException {
    if (!Files.exists(current) || isEmpty(current)) {
      if (!recorded.equals(AcknowledgementFile.Recorded.NOTHING)
          || stored.applied >= 0
          || stored.newest >= 0) {
        throw refused(current + " is missing or empty");
      }
      return LogVerifier.Outcome.NOTHING;
    }
    LogVerifier.Outcome log;
    try {
      log = LogVerifier.verify(current, RaftSettings.MAX_ENTRY_BYTES);
    } catch (LogVerifier.Damaged e) {
      throw refused(String.valueOf(e.getMessage()));
    } catch (IOException e) {
      EnvironmentFaults.rethrow(e);
      throw refused(current + " cannot be read (" + e + ")");
    }
    rejectDirectories();
    checkVote(log);
    checkMembers(log);
    long end = Math.max(log.first() < 0 ? stored.applied : log.last(), stored.intact);
    long requiredIndex = Math.max(recorded.index(), Math.max(stored.applied, stored.newest));
    if (requiredIndex > end) {
      throw refused(
          "its log in "
              + current
              + " ends at entry "
              + end
              + ", but it had acknowledged entries up to "
              + requiredIndex);
    }
    if (log.torn() >= 0) {
      cutTornEnd(log);
    }
    LogVerifier.rewriteOpenSegment(log, RaftSettings.MAX_ENTRY_BYTES);
    return log;
  }

  /**
   * Rejects directories where files belong. Ratis mistakes a directory in place of its lock file
   * for another process, and one in place of another file would halt the master after every start.
   */
  private void rejectDirectories() throws IOException {
    List<Path> found = new ArrayList<>(List.of(current.resolveSibling(LOCK_FILE)));
    try (DirectoryStream<Path> files = Files.newDirectoryStream(current)) {
      files.forEach(found::add);
    }
    for (Path file : found) {
      if (Files.isDirectory(file)) {
        throw refused(file + " is a directory but must be a file");
      }
    }
  }

  /** Whether the directory is empty, apart from the leftover of an interrupted first start. */
  private static boolean isEmpty(Path dir) throws IOException {
    if (!Files.isDirectory(dir)) {
      return false;
    }
    String unfinished = Vote.FILE + AtomicFileOutputStream.TMP_EXTENSION;
    try (Stream<Path> files = Files.list(dir)) {
      return files.allMatch(file -> file.endsWith(unfinished));
    }
  }

  private void checkVote(LogVerifier.Outcome log) throws IOException {
    Path file = current.resolve(Vote.FILE);
    Vote vote = Vote.read(file);
    if (vote == null) {
      throw refused(file + ", which records its vote, is damaged or missing");
    }
    Vote before = recorded.vote();
    if (vote.term() < log.term() || before != null && !vote.canFollow(before)) {
      throw refused(
          file
              + " says that it voted in term "
              + vote.term()
              + ", which contradicts its last vote: the file was changed");
    }
  }

  /** Verifies the membership file. If Ratis cannot read it, it silently reverts to the founders. */
  private void checkMembers(LogVerifier.Outcome log) throws IOException {
    Path file = current.resolve(CONF_FILE);
    if (!Files.exists(file) && recorded.conf() == 0) {
      return;
    }
    byte[] bytes = Files.isRegularFile(file) ? Files.readAllBytes(file) : new byte[0];
    int crc = AcknowledgementFile.crc(bytes, bytes.length);
    if (bytes.length > 0 && (crc == recorded.conf() || matchesBackup(file))) {
      return;
    }
    if (finishReplacing(file)) {
      return;
    }
    Integer inLog = log.confs().get(index(bytes));
    if (inLog == null || inLog != crc || bytes.length == 0) {
      if (acknowledgements.fresh() && index(bytes) >= 0) {
        return; // written by a release without an acknowledgement file
      }
      throw refused(file + ", which lists the members, is damaged or missing");
    }
  }

  /**
   * Whether the file matches its backup copy, so that it is intact even if its CRC is not recorded
   * yet.
   */
  private static boolean matchesBackup(Path file) throws IOException {
    Path backup = confSibling(file, AtomicFileOutputStream.TWIN_EXTENSION);
    return Files.isRegularFile(backup) && Files.mismatch(file, backup) < 0;
  }

  /**
   * Finishes an interrupted update whose new file and backup copy are complete but not yet renamed.
   */
  private static boolean finishReplacing(Path file) throws IOException {
    Path next = confSibling(file, AtomicFileOutputStream.TMP_EXTENSION);
    if (!Files.isRegularFile(next) || !matchesBackup(next)) {
      return false;
    }
    AtomicFile.install(next, file);
    return true;
  }

  private static Path confSibling(Path file, String extension) {
    return file.resolveSibling(CONF_FILE + extension);
  }

  /** Returns the log index in a membership file, or -1 if it cannot be parsed. */
  private static long index(byte[] conf) {
    try {
      LogEntryProto entry = LogEntryProto.parseFrom(conf);
      return entry.hasConfigurationEntry() ? entry.getIndex() : -1;
    } catch (IOException e) {
      return -1;
    }
  }

  private void cutTornEnd(LogVerifier.Outcome log) throws IOException {
    Path file = log.lastFile();
    boolean neverAcknowledged = acknowledgements.sameBoot();
    boolean neverWritten = !acknowledgements.fresh() && log.unwritten();
    if (file == null || !neverAcknowledged && !neverWritten && !setup.settings().acceptTornEnd()) {
      throw StartFailure.torn(setup, file, log.last());
    }
    LOG.warn(
        "{}: truncating {} at byte {}, after entry {}: {}",
        setup.name(),
        file,
        log.torn(),
        log.last(),
        neverAcknowledged
            ? "it was being written when the process ended, and was never acknowledged"
            : neverWritten
                ? "it was being written when the machine stopped"
                : "--accept-torn-end was given");
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.truncate(log.torn());
      channel.force(true);
    }
  }

  private AshlarException refused(String problem) {
    return StartFailure.damaged(setup, problem);
  }
}
