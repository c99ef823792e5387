package dev.ashlar.host.setup.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.cli.Action;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.admin.DiskOperand;
import dev.ashlar.cli.admin.ReplacedDisks;
import dev.ashlar.cli.config.ValueSyntax;
import dev.ashlar.host.config.DiskSyntax;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.Inventory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** {@code ashlar disk add} and {@code replace}, which change the disks of this host's server. */
public final class DiskActions {
  /** A drain reports its progress at this interval. */
  private static final Duration DRAIN_ROUND = Duration.ofSeconds(15);

  /** For how many rounds data may be unreadable while its disk is silent, as after a restart. */
  private static final int SILENT_ROUNDS = 4;

  public static final List<Action> ALL = new DiskActions(Host.LOCAL).actions();

  private final Host host;
  private final Duration drainRound;

  /**
   * The operand, path and class of the disk that is being replaced, whose names vanish on the way.
   */
  private final Path replacedDisk;

  public DiskActions(Host host) {
    this(host, DRAIN_ROUND);
  }

  public DiskActions(Host host, Duration drainRound) {
    this.drainRound = drainRound;
    this.host = host;
    replacedDisk = host.pending.resolve("replaced-disk");
  }

  public List<Action> actions() {
    return List.of(
        Action.of(
            "add [NEW]...",
            "add disks to this host: blank devices, directories, or disks moved from another host of the cluster",
            in -> change(in, null, in.operands()),
            DiskOptions.SSD,
            Plan.DRY_RUN),
        Action.of(
            "replace DISK NEW",
            "replace a disk of this host: add NEW, move or rebuild the data of DISK, then remove and unmount DISK",
            in -> change(in, in.operands().getFirst(), in.operands().subList(1, 2)),
            Plan.DRY_RUN),
        new DiskErasure(host).action());
  }

  private void change(Invocation in, @Nullable String replaced, List<String> added)
      throws UsageException, IOException, InterruptedException {
    List<DiskDir> sources = DiskOptions.withSsds(host, in, "NEW", new ArrayList<>(added));
    if (sources.isEmpty()) {
      throw new UsageException("Name at least one disk, as NEW or with --ssd");
    }
    try (Closeable _ = host.lock();
        Cluster cluster = Cluster.open(host, in.terminal())) {
      ChunkServerConfig server = host.requireServer(in.terminal());
      if (cluster.server(server.name()).filter(known -> known.state().equals("up")).isEmpty()
          && replaced == null) {
        throw new FailedException("This host's chunk server is not running: see 'ashlar doctor'");
      }
      if (replaced != null) {
        boolean ssd = find(cluster, server, replaced).ssd();
        sources.replaceAll(disk -> disk.withSsd(ssd));
      }
      Plan plan = new Plan();
      EarlierData earlier = new EarlierData(host);
      earlier.expect(cluster, server.name());
      List<DiskDir> disks =
          new Storage(host, plan, earlier, host.requiresEncryption(in.terminal()))
              .addDisks(sources, server.disks());
      MasterConfig master = host.master(in.terminal());
      if (master != null) {
        Storage.requireApart(master.dir(), disks);
      }
      plan.add(
          "Add " + Plural.of(disks.size(), "disk") + " to the running chunk server",
          () -> {
            configure(in.terminal(), disks);
            host.run("systemctl", "reload-or-restart", Host.SERVER_UNIT);
            cluster.admit(server.name(), disks, replaced == null && Host.isMarked(host.etc));
          });
      if (replaced != null) {
        retire(plan, cluster, server, replaced, disks.getFirst());
      }
      plan.add(
          "Report the space, and which failures the cluster now tolerates",
          () -> {
            cluster.describe();
            in.terminal()
                .out()
                .println("Data may still be moving; 'ashlar wait-healthy' follows it to the end.");
            if (replaced != null) {
              host.machine.delete(replacedDisk); // last, because a repeated run needs it
            }
          });
      plan.execute(in);
    }
  }

  public static String line(DiskDir disk) {
    return (disk.ssd() ? "ssd=" : "disk=") + ValueSyntax.quote(DiskSyntax.item(disk));
  }

  /** Adds the disks that the chunk server's file lacks. */
  public void configure(Terminal terminal, List<DiskDir> disks) throws UsageException, IOException {
    List<Path> present = host.requireServer(terminal).disks().stream().map(DiskDir::path).toList();
    host.edit(
        host.serverConfig,
        _ -> false,
        disks.stream()
            .filter(disk -> !present.contains(disk.path()))
            .map(DiskActions::line)
            .toArray(String[]::new));
  }

  /** Finds a configured disk by its id, its path, its device or its serial number. */
  private DiskDir find(Cluster cluster, ChunkServerConfig server, String text) throws IOException {
    List<String> note = Files.exists(replacedDisk) ? Files.readAllLines(replacedDisk) : List.of();
    if (note.size() >= 2 && note.subList(0, 2).contains(text)) {
      Path path = Path.of(note.get(1));
      Path current = text.startsWith("/") ? Storage.mountPointOf(host, Path.of(text)) : null;
      if (current != null && !current.equals(path)) {
        // Device names change with a reboot or a swap.
        throw new FailedException(
            "'%s' is now the disk %s, but an unfinished replacement used that name for %s: name the disk by its path"
                .formatted(text, current, path));
      }
      return server.disks().stream()
          .filter(disk -> disk.path().equals(path))
          .findAny()
          .orElse(new DiskDir(path, 0, note.getLast().equals("ssd")));
    }
    String local = text.replaceFirst("^" + Pattern.quote(server.name() + ":"), "");
    Set<Path> paths = new HashSet<>();
    if (local.startsWith("/")) {
      paths.add(
          Objects.requireNonNullElse(
              Storage.mountPointOf(host, Path.of(local)), Path.of(local).normalize()));
    } else {
      String id =
          DiskOperand.resolve(text, cluster.masters().inventory(), cluster.masters().diskDetails());
      List<Inventory.Disk> disks = cluster.disksOf(server.name());
      for (Inventory.Disk disk : disks) {
        if (id.length() >= 4 && disk.id().startsWith(id)) {
          if (ReplacedDisks.isSuperseded(disk, disks)) {
            throw new FailedException(
                "'%s' has been replaced already, and another disk now works at %s: see 'ashlar disk list'"
                    .formatted(text, disk.path()));
          }
          paths.add(Path.of(disk.path()));
        }
      }
    }
    List<DiskDir> found =
        server.disks().stream().filter(disk -> paths.contains(disk.path())).toList();
    if (found.size() != 1) {
      throw new FailedException(
          "'"
              + text
              + "' names no single disk of this host, "
              + server.name()
              + ": see 'ashlar disk list'");
    }
    return found.getFirst();
  }

  private void retire(
      Plan plan, Cluster cluster, ChunkServerConfig server, String replaced, DiskDir successor)
      throws IOException {
    DiskDir old = find(cluster, server, replaced);
    String line = Host.asBytes(line(old));
    if (old.path().equals(successor.path())) {
      throw new FailedException(
          "A disk cannot replace itself: name a blank device or another directory");
    }
    // A repeated replacement has added its successor already. Otherwise the note is stale.
    if (!server.disks().contains(old)
        && server.disks().stream().noneMatch(disk -> disk.path().equals(successor.path()))) {
      throw new FailedException(
          "'%s' last named the disk %s, which has been replaced: name the disk by its id from 'ashlar disk list'"
              .formatted(replaced, old.path()));
    }
    if (server.disks().contains(old) && !Host.lines(host.serverConfig).contains(line)) {
      throw new FailedException(
          host.serverConfig
              + " has no line '"
              + line(old)
              + "': give the disk a line of its own in this form");
    }
    plan.add(
        "Move or rebuild the data of " + old.path() + ", and remove that disk",
        () -> {
          host.write(replacedDisk, replaced + "\n" + old.path() + (old.ssd() ? "\nssd" : ""));
          for (Inventory.Disk disk : cluster.disksOf(server.name())) {
            if (disk.path().equals(old.path().toString())
                && !disk.id().isEmpty()
                && !disk.mode().equals("removed")) {
              if (!hasFailed(disk)) {
                drain(cluster, disk);
              }
              cluster.run("disk", "remove", disk.id());
            }
          }
        });
    plan.add(
        "Unmount it, and take it out of the configuration",
        () ->
            Storage.release(
                host,
                old.path(),
                () -> {
                  host.edit(host.serverConfig, line::equals);
                  host.run("systemctl", "reload", Host.SERVER_UNIT);
                }));
  }

  private static boolean hasFailed(Inventory.Disk disk) {
    return disk.state().matches("failed|held") || disk.mode().equals("failed");
  }

  /**
   * Returns when a disk is empty or has failed. One that is still opening, or hangs, stays until
   * its blocks have been rebuilt from the others.
   */
  private void drain(Cluster cluster, Inventory.Disk old)
      throws UsageException, IOException, InterruptedException {
    cluster.run("disk", "drain", old.id());
    Predicate<Inventory.Disk> ended = disk -> hasFailed(disk) || !disk.mode().equals("draining");
    int silentRounds = 0;
    while (!Cluster.await(drainRound, () -> ended.test(cluster.current(old)))) {
      Inventory.Disk disk = cluster.current(old);
      String obstacle = disk.drain() == null ? "" : disk.drain().blockedBy();
      cluster.print(
          "%s: %s left to move%s"
              .formatted(
                  old.id(),
                  Plural.of(disk.blocks(), "block"),
                  obstacle.isEmpty() ? "" : ", but " + obstacle));
      boolean stuck =
          disk.state().matches("suspect|down") && cluster.status().redundancy().away() > 0;
      silentRounds = stuck ? silentRounds + 1 : 0;
      if (silentRounds == SILENT_ROUNDS) {
        throw new FailedException(
            "%s does not answer, and may hold the last copy of some data, so it stays. Its drain goes on when it answers: see 'ashlar health'"
                .formatted(old.path()));
      }
    }
    if (cluster.current(old).mode().matches("active|maintenance")) {
      throw new FailedException("The drain of " + old.path() + " was cancelled");
    }
  }

  /** Removes the disks that a dead host of the same name had. The leader refuses a loss of data. */
  public static void forgetUnconfigured(Cluster cluster, ChunkServerConfig server)
      throws UsageException, IOException, InterruptedException {
    for (Inventory.Disk disk : cluster.disksOf(server.name())) {
      if (!disk.id().isEmpty()
          && !disk.mode().equals("removed")
          && server.disks().stream().noneMatch(own -> own.path().toString().equals(disk.path()))) {
        cluster.run("disk", "remove", disk.id());
      }
    }
  }
}
