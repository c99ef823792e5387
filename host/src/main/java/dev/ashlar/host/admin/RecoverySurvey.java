package dev.ashlar.host.admin;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.output.ProgressNotice;
import dev.ashlar.client.DiskBackups;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.backup.StatePosition;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the newest state of the metadata in surviving directories and on the disks, and says what
 * it lacks. It writes only to its scratch directory, which closing deletes. Not thread-safe.
 */
public final class RecoverySurvey implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(1);

  private final RecoverySources sources;
  private final @Nullable Credentials credentials;
  private final Path scratch;
  private final Terminal terminal;
  private final RunningMasters masters;
  private final ProgressMeter progress = new ProgressMeter("The recovery", System::nanoTime);
  private final WorkerThread reporter;
  private final Set<String> servers = new LinkedHashSet<>();
  private final Map<Long, MasterRequest.DiskHistory> disks = new HashMap<>();
  private final Set<String> examinedMasters = new HashSet<>();
  private @Nullable RecoveredState newest;
  private String origin = "";
  private int candidates;
  private @Nullable AshlarException diskFailure;

  public RecoverySurvey(
      RecoverySources sources, @Nullable Credentials credentials, Path scratch, Terminal terminal) {
    this.sources = sources;
    this.credentials = credentials;
    this.scratch = scratch;
    this.terminal = terminal;
    masters = new RunningMasters(credentials);
    ProgressNotice notice = new ProgressNotice(terminal);
    reporter =
        new WorkerThread("progress")
            .every(
                PROGRESS_INTERVAL,
                () ->
                    Optional.of(progress.describe())
                        .filter(text -> !text.isEmpty())
                        .ifPresent(notice));
  }

  /** Chooses the state, prints the report, and returns the state's description. */
  public RecoveryReply.BackupInfo run() throws IOException {
    masters.requireNoMajority(masterAddresses());
    LocalFiles.delete(scratch);
    Files.createDirectories(
        scratch,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    servers.addAll(sources.servers());
    var _ = askServers(sources.servers());
    for (Path directory : sources.directories()) {
      examine(directory);
    }
    discoverServers();
    do {
      examineDisks();
    } while (discoverServers());
    if (newest == null || disks.isEmpty()) {
      throw Objects.requireNonNullElseGet(
          diskFailure,
          () ->
              new AshlarException(
                  ErrorCode.UNAVAILABLE, "No disk is available: start the chunk servers"));
    }
    if (diskFailure != null) {
      warn("The disks are left out: " + diskFailure.getMessage());
    }
    requireNoBetterMaster();
    report(newest);
    return newest.info();
  }

  private List<String> masterAddresses() {
    List<String> addresses = new ArrayList<>(sources.ownMasters());
    addresses.addAll(sources.masters());
    if (newest != null && sources.discovers()) {
      newest.masters().forEach(master -> addresses.add(master.clientAddress()));
    }
    return addresses;
  }

  /** Call it again before the first change, because masters may have returned. */
  public void requireNoBetterMaster() throws FailedException {
    masters.requireNoMajority(masterAddresses());
    List<String> others = masterAddresses();
    others.removeAll(sources.ownMasters());
    for (Map.Entry<String, ClusterStatus> master : masters.statuses(others).entrySet()) {
      masters.requireNotAhead(master.getKey(), master.getValue(), Objects.requireNonNull(newest));
      examinedMasters.add(master.getValue().answeredBy());
    }
  }

  /** Notes the stamps of their disks, and returns the servers that have answered. */
  private List<String> askServers(Collection<String> addresses) {
    List<String> answered = new ArrayList<>();
    try (RpcClient rpc = new RpcClient("recovery", Role.CHUNK_SERVER, credentials)) {
      for (String address : addresses) {
        try (RpcReply reply = rpc.call(address, new ChunkRequest.GetServerState(), TIMEOUT)) {
          for (DiskReport disk : ((ChunkReply.ServerState) reply.message()).disks()) {
            if (disk.history() != null && disk.state() != MasterRequest.DiskState.FAILED) {
              disks.put(disk.disk(), disk.history());
            }
          }
          answered.add(address);
        } catch (AshlarException e) {
          // The report names its disks as not examined.
        }
      }
    }
    return answered;
  }

  /** Returns whether the metadata has named further servers that answer. */
  private boolean discoverServers() {
    return newest != null
        && sources.discovers()
        && servers.addAll(
            askServers(
                newest.topology().servers().values().stream()
                    .map(Rows.ServerRow::address)
                    .filter(address -> !servers.contains(address))
                    .toList()));
  }

  private Path nextScratch() {
    return scratch.resolve("store-" + ++candidates);
  }

  private void examine(Path directory) throws IOException {
    if (RestoredDirectory.isEmpty(directory)) {
      return;
    }
    RecoveredState state =
        RecoveredState.ofDirectory(
            directory, nextScratch(), progress, damage -> warn(directory + ": " + damage));
    if (state == null) {
      print("  " + directory + " has no usable metadata");
    } else if (isForeign(state.info().cluster())) {
      print("  " + directory + " belongs to another cluster than the disks");
      state.close();
    } else {
      examinedMasters.add(MasterIdentity.nameOf(directory));
      print("  " + directory + " ends at " + state.position());
      offer(state, directory.toString());
    }
  }

  private boolean isForeign(long cluster) {
    return disks.values().stream().anyMatch(disk -> disk.cluster() != 0)
        && disks.values().stream().noneMatch(disk -> disk.cluster() == cluster);
  }

  private void examineDisks() throws IOException {
    Path file = scratch.resolve("download");
    try {
      try (var _ = progress.begin("reading the disks", 0, file.toFile()::length)) {
        DiskBackups.download(List.copyOf(servers), credentials, file, this::warn);
      } finally {
        var _ = askServers(servers); // the download has waited for disks that were opening
      }
      if (newest != null && isForeign(newest.info().cluster())) {
        print("  " + origin + " belongs to another cluster than the disks");
        newest.close();
        newest = null;
      }
      StatePosition position = RecoveredState.positionOf(file, progress);
      print("  the disks end at " + position);
      if (newest == null || position.isAfter(newest.position())) {
        offer(RecoveredState.ofBackup(file, nextScratch(), progress), "the disks");
      }
      diskFailure = null;
    } catch (AshlarException e) {
      if (!Set.of(ErrorCode.NOT_FOUND, ErrorCode.DATA_LOST).contains(e.code())
          || (newest != null && isForeign(newest.info().cluster()))) {
        throw e;
      }
      diskFailure = e;
    } finally {
      Files.deleteIfExists(file);
    }
  }

  private void offer(RecoveredState state, String source) {
    RecoveredState loser = state;
    if (newest == null || state.position().isAfter(newest.position())) {
      loser = newest;
      newest = state;
      origin = source;
    }
    if (loser != null) {
      loser.close();
    }
  }

  private void report(RecoveredState state) {
    print("The newest state comes from " + origin + ": " + describe(state.info()) + ".");
    long seconds =
        disks.values().stream()
            .filter(disk -> disk.cluster() == state.info().cluster())
            .flatMap(disk -> HistoryTable.Stamp.parse(disk.stamp()).stream())
            .mapToLong(state::checkpointsUntil)
            .max()
            .orElse(0);
    print(
        seconds == 0
            ? "No disk has seen a later change. Only changes of the last seconds can be lost."
            : "The disks have seen later changes, which will be LOST: at least %d s of them."
                .formatted(seconds));
    Topology topology = state.topology();
    List<String> unexamined = new ArrayList<>();
    state.masters().stream()
        .filter(master -> !examinedMasters.contains(master.name()))
        .forEach(
            master -> unexamined.add("master " + master.name() + " at " + master.clientAddress()));
    topology.disks().keySet().stream()
        .filter(disk -> !disks.containsKey(disk) && !topology.lifecycle().removed(disk))
        .forEach(disk -> unexamined.add("disk " + topology.diskName(disk)));
    if (!unexamined.isEmpty()) {
      print("These could not be examined. If one of them is intact, it may have later changes:");
      unexamined.forEach(name -> print("  " + name));
    }
  }

  /** Fills an empty directory with the chosen state; see {@link RecoveredState#writeTo}. */
  public void writeTo(Path directory, boolean acceptFollows) throws IOException {
    Objects.requireNonNull(newest).writeTo(directory, acceptFollows, progress);
  }

  private void print(String line) {
    terminal.out().println(Terminal.harmless(line));
    terminal.out().flush();
  }

  private void warn(String text) {
    terminal.err().println("ashlar: warning: " + Terminal.harmless(text));
  }

  @Override
  public void close() {
    reporter.stop();
    masters.close();
    if (newest != null) {
      newest.close();
    }
    LocalFiles.discard(scratch);
  }

  static String describe(BackupInfo info) {
    return "the metadata of cluster "
        + Long.toHexString(info.cluster())
        + " ("
        + Plural.of(info.files(), "file")
        + ", "
        + Instant.ofEpochSecond(info.timeMs() / 1000)
        + ")";
  }
}
