package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.master.state.content.Journals;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.jspecify.annotations.NullMarked;

/**
 * Cuts the power of a journaling writer in the middle of an fsync, together with the hosts of all
 * replicas but one. The last acknowledged fsync must be readable while they stay down. In half of
 * the drills, the last host restarts too, and the others return a while after it.
 */
@NullMarked
final class JournalDrill {
  private static final long SECOND = 1_000_000_000L;
  private static final String NAME = "journal-drill";
  private static final int FILE_BYTES = 6_000;

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final Random random;
  private final NameHistory history = new NameHistory("/" + NAME);
  private long inode;
  private long journalOfLastFsync;
  private int acknowledged;

  JournalDrill(Cluster cluster, Scheduler scheduler, AuditClient auditor, long seed) {
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    random = new Random(seed);
  }

  /** Needs a healthy, idle cluster, and leaves hosts switched off. */
  void run() {
    ClientMachine writer = cluster.auditor(this::write);
    writer.start();
    int target = 4 + random.nextInt(40);
    long deadlineNs = scheduler.nowNs() + 60 * SECOND;
    while (acknowledged < target && scheduler.nowNs() < deadlineNs) {
      scheduler.runUntil(scheduler.nowNs() + SECOND / 200);
    }
    writer.crash(true, -1);
    openJournal()
        .filter(journal -> journal.id() == journalOfLastFsync)
        .ifPresent(journal -> cutPower(journal.disks()));
    if (auditor.runJob((fs, world) -> readAndRemove(fs, world), 300 * SECOND) == null) {
      throw new Violation(
          "A journal was not recovered after its writer and all replicas but one lost power");
    }
  }

  /**
   * Each fsync rewrites the whole file in two parts, so its content depends on the journal alone.
   */
  private void write(AshlarFileSystem fs, SimWorld world) {
    try {
      FileHandle file = fs.create(Attr.ROOT, NAME, 0644, true, "");
      inode = file.inode();
      while (true) {
        byte[] content = Content.of(random.nextLong(), FILE_BYTES);
        int split = random.nextInt(FILE_BYTES);
        fs.write(file, split, ByteBuffer.wrap(content, split, FILE_BYTES - split));
        fs.write(file, 0, ByteBuffer.wrap(content, 0, split));
        int version = history.begin(content, scheduler.nowNs());
        fs.force(file);
        history.done(version, scheduler.nowNs());
        journalOfLastFsync = openJournal().map(Journals.JournalRow::id).orElse(0L);
        acknowledged++;
      }
    } catch (AshlarException e) {
      throw new Violation("A healthy cluster failed an fsync: " + e.getMessage(), e);
    }
  }

  private Optional<Journals.JournalRow> openJournal() {
    try (ReadTxn txn = cluster.newest().store().read()) {
      return Optional.ofNullable(Journals.openOf(new Tables(txn), inode));
    }
  }

  private void cutPower(long[] replicas) {
    long survivor = replicas[random.nextInt(replicas.length)];
    boolean restartsAll = random.nextBoolean();
    int disksLeft = cluster.servers().stream().mapToInt(JournalDrill::hardDisks).sum();
    for (ServerMachine host : cluster.servers()) {
      List<Long> disks = host.slots().stream().map(slot -> slot.disk().disk()).toList();
      if (disks.contains(survivor)) {
        if (restartsAll) {
          host.crash(true, SECOND);
        }
      } else if (Arrays.stream(replicas).anyMatch(disks::contains)
          && disksLeft - hardDisks(host) >= 2) {
        disksLeft -= hardDisks(host);
        host.crash(true, restartsAll ? 20 * SECOND : -1);
      }
    }
    scheduler.note("JOURNAL DRILL: " + disksLeft + " disks are left");
  }

  /** The file has the default policy, so its fold needs two of these. */
  private static int hardDisks(ServerMachine host) {
    return host.slots().size() - host.host().ssds();
  }

  private boolean readAndRemove(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    for (int attempt = 1; ; attempt++) {
      long startNs = scheduler.nowNs();
      try (FileReader reader = fs.reader(inode)) {
        ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(reader.size()));
        var _ = reader.read(0, content);
        history.read(content.array(), startNs, scheduler.nowNs(), "the journal drill");
        fs.unlink(Attr.ROOT, NAME);
        return true;
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.DATA_AWAY || attempt == 30) {
          throw e;
        }
        world.pause(2 * SECOND); // the hosts are rebooting
      }
    }
  }
}
