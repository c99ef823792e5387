package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.JournalFormat;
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
 *
 * <p>The large drill fills a journal on SSDs with several chunks of data, and destroys a replica
 * instead, if another host has one too. Its leader is killed during the fold, as is that of every
 * other small drill.
 */
@NullMarked
final class JournalDrill {
  private static final long SECOND = 1_000_000_000L;
  private static final String NAME = "journal-drill";
  private static final int SMALL_BYTES = 6_000;
  private static final int LARGE_BYTES = 900_000;

  /** The last of so many large records lies in the second chunk of a fold. */
  private static final int LARGE_RECORDS = JournalFormat.MAX_BYTES / LARGE_BYTES + 2;

  private final Cluster cluster;
  private final Scheduler scheduler;
  private final AuditClient auditor;
  private final Random random;
  private final NameHistory history = new NameHistory("/" + NAME);
  private final boolean large;
  private long inode;
  private long journalOfLastFsync;
  private int acknowledged;

  /** The acknowledged fsyncs in {@link #journalOfLastFsync}. */
  private int records;

  JournalDrill(
      Cluster cluster, Scheduler scheduler, AuditClient auditor, long seed, boolean large) {
    this.large = large;
    this.cluster = cluster;
    this.scheduler = scheduler;
    this.auditor = auditor;
    random = new Random(seed);
  }

  /** Needs a healthy, idle cluster, and leaves hosts switched off. */
  void run() {
    ClientMachine writer = cluster.auditor(this::write);
    writer.start();
    int target = large ? 24 : 4 + random.nextInt(40);
    long deadlineNs = scheduler.nowNs() + 60 * SECOND;
    while (acknowledged < target && !hasLargeJournal() && scheduler.nowNs() < deadlineNs) {
      scheduler.runUntil(scheduler.nowNs() + SECOND / 200);
    }
    writer.crash(true, -1);
    openJournal().filter(journal -> journal.id() == journalOfLastFsync).ifPresent(this::disturb);
    if (auditor.runJob((fs, world) -> readAndRemove(fs, world), 300 * SECOND) == null) {
      throw new Violation(
          "A journal was not recovered after the loss of its writer and some replicas");
    }
  }

  private boolean hasLargeJournal() {
    return large && records >= LARGE_RECORDS;
  }

  private void disturb(Journals.JournalRow journal) {
    if (hasLargeJournal()) {
      scheduler.trace().count(Coverage.LARGE_JOURNAL_ABANDONED);
    }
    if (!large || !tryDestroyReplica(journal.disks())) {
      cutPower(journal.disks());
    }
    if (large || random.nextBoolean()) {
      killLeaderInFold(fences());
    }
  }

  private boolean tryDestroyReplica(long[] replicas) {
    long victim = replicas[random.nextInt(replicas.length)];
    for (ServerMachine host : cluster.servers()) {
      List<Long> disks = host.slots().stream().map(slot -> slot.disk().disk()).toList();
      if (disks.contains(victim) && !Arrays.stream(replicas).allMatch(disks::contains)) {
        cluster.destroyDisk(host.slots().get(disks.indexOf(victim)));
        scheduler.trace().count(Coverage.JOURNAL_REPLICA_LOST);
        return true;
      }
    }
    return false;
  }

  private int fences() {
    return scheduler.trace().coverage().getOrDefault(Coverage.JOURNAL_FENCE, 0);
  }

  /** Polls until a fold has begun, and kills the leader at a random moment before its end. */
  private void killLeaderInFold(int fencesBefore) {
    MasterMachine leader = cluster.leader();
    if (leader == null || openJournal().isEmpty()) {
      return;
    }
    if (fences() > fencesBefore && random.nextInt(4) == 0) {
      scheduler.trace().count(Coverage.LEADER_KILLED_IN_FOLD);
      leader.crash(random.nextBoolean(), SECOND);
    } else {
      scheduler.after(SECOND / 500, () -> killLeaderInFold(fencesBefore));
    }
  }

  /**
   * Each fsync rewrites the whole file in two parts, so its content depends on the journal alone.
   */
  private void write(AshlarFileSystem fs, SimWorld world) {
    try {
      FileHandle file = fs.create(Attr.ROOT, NAME, 0644, true, "");
      inode = file.inode();
      int bytes = large ? LARGE_BYTES : SMALL_BYTES;
      while (true) {
        byte[] content = Content.of(random.nextLong(), bytes);
        int split = random.nextInt(bytes);
        fs.write(file, split, ByteBuffer.wrap(content, split, bytes - split));
        fs.write(file, 0, ByteBuffer.wrap(content, 0, split));
        int version = history.begin(content, scheduler.nowNs());
        fs.force(file);
        history.done(version, scheduler.nowNs());
        long journal = openJournal().map(Journals.JournalRow::id).orElse(0L);
        records = journal == 0 ? 0 : journal == journalOfLastFsync ? records + 1 : 1;
        journalOfLastFsync = journal;
        acknowledged++;
      }
    } catch (AshlarException e) {
      throw new Violation("A healthy cluster failed an fsync: " + e.getMessage(), e);
    }
  }

  private Optional<Journals.JournalRow> openJournal() {
    try (ReadTxn txn = cluster.newest().store().read()) {
      return Optional.ofNullable(Journals.openOf(SnapshotView.tables(txn), inode));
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
