package dev.ashlar.master.state.table;

import dev.ashlar.protocol.FileNames;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Builds and parses the keys of the masters' metadata store, and lists its tables. A key has a u16
 * shard (always 0), a u8 table number and then its fields. Fields are big endian, so byte order
 * equals field order; only client, disk and cluster ids can be negative, and their order does not
 * matter. A name comes last, as its bytes.
 */
public final class Keys {
  public static final int MAX_NAME_BYTES = 255;

  /** The tables. Their numbers are part of the disk format; comments give the key fields. */
  public enum Table {
    CLUSTER(1),
    INODES(2),
    ENTRIES(3),
    /** (inode, parent, name) of every name of a file but the first. */
    LINKS(4),
    XATTRS(5),
    CHUNKS(6),
    /** (inode, index) of chunks allocated to the file's writer and not yet committed. */
    STAGED(7),
    /** (chunk) of staged chunks, to their (inode, index). */
    STAGED_CHUNKS(8),
    /** (group, chunk) of committed chunks, to a {@link ExtentRows.ChunkEntry}. */
    CHUNK_INDEX(9),
    GROUPS(10),
    GROUP_COUNTS(11),
    /** (group), to its {@link DigestRow}. */
    GROUP_DIGESTS(110),
    /** (group, chunk), to its {@link LossRow}. */
    LOSSES(200),
    /** (group, chunk), for each loss that is beyond the policy's tolerance and not accepted. */
    OPEN_LOSSES(201),
    DISKS(12),
    /** (hash of server and path). */
    DISK_SITES(75),
    /** (disk), to its {@link DiskLedgerRow}. */
    DISK_LEDGER(76),
    /** (disk), to its {@link DiskLedgerRow.Repairs}. */
    DISK_REPAIRS(77),
    /** (disk), to its {@link DiskErrorRow}. */
    DISK_ERRORS(78),
    /** (disk), to its {@link SmartAcceptanceRow}. */
    SMART_ACCEPTANCES(79),
    SERVERS(13),
    /** (kind, id, hash of the actor, hash of the message) of the events of the history. */
    EVENTS(170),
    /** The last ids of events and targets, and the number of events of each kind. */
    EVENT_HEAD(171),
    /** (hash of the code and subject, id) of the problems without a recovery, to their event. */
    OPEN_PROBLEMS(172),
    /** (id) of the targets of notifications, with what they have received. */
    NOTIFY_TARGETS(173),
    /** (id, hash of the actor) of the routine events of the history. */
    ROUTINE_EVENTS(185),
    /** The acknowledged warnings. */
    ACKNOWLEDGEMENTS(174),
    /** The name that an admin has given the cluster. */
    CLUSTER_NAME(210),
    /** (period, slot) of the history of space, traffic and repairs. */
    TIME_SERIES(175),
    LEASES(14),
    LEASE_EPOCHS(15),
    /** (client, epoch) of open leases. */
    CLIENT_LEASES(16),
    SESSIONS(17),
    REPLIES(18),
    DELETIONS(19),
    TOKEN_KEYS(20),
    /** (client) of sessions that were opened with credentials, to their owner. */
    SESSION_OWNERS(100),
    /** (name) of revoked identities. */
    REVOCATIONS(101),
    REVOCATION_HEAD(102),
    /** (name) of the credentials that leaders have seen. */
    SEEN_CREDENTIALS(181),
    /** (inode) of deleted files with extents, to their last location and mode. */
    TOMBSTONES(103),
    MASTERS(21),
    /** (leader id), to the last checkpoint of that leader. */
    CHECKPOINTS(80),
    RECOVERY(81),
    /** The position in the history of the last backup that was restored. */
    RESTORED_FROM(82),
    /** (disk) of disks that an operator drained, failed or removed. */
    DISK_MODES(60),
    /** (name) of servers that are draining, in maintenance or removed. */
    SERVER_MODES(61),
    /** The {@link PeakCapacity}. */
    PEAK_CAPACITY(177),
    /** (inode) of files whose first bytes are in a pack. */
    SLICES(22),
    /** (inode of the pack). */
    PACKS(23),
    /** (inode of the pack, inode): the index of SLICES by pack. */
    PACK_FILES(24),
    /** (inode, end offset) of current extents; a forward seek finds the one holding an offset. */
    EXTENTS(40),
    /** (inode, end offset, version at death) of extents that only earlier versions have. */
    RETIRED_EXTENTS(41),
    /** (chunk, inode, end offset, version at death or 0) of every extent, to its chunk range. */
    CHUNK_REFERENCES(42),
    /** (inode), to the totals and readable versions of its extent map. */
    FILE_MAPS(43),
    /** (inode) of deleted files whose extents have not been purged. */
    DELETED_FILES(44),
    /** (inode, part) of a commit that is still being sent. */
    PENDING_EDITS(45),
    /** (inode) of files that compaction should look at. */
    FILE_CANDIDATES(46),
    /** (chunk, group) of chunks that compaction should look at. */
    CHUNK_CANDIDATES(47),
    /** (pack number, group, chunk): the packs of level 1. Nothing reads it. */
    PACK_NUMBERS(48),
    /** (inode) of files whose policy changed under a lease, to the policy the writer knows. */
    WRITER_POLICIES(49),
    /** (journal) of fsync journals, until their records are deleted. */
    JOURNALS(105),
    /** (inode), to its open journal. */
    OPEN_JOURNALS(106),
    /**
     * (inode) of leased files whose journal the leader folded, to the version that the writer
     * knows.
     */
    WRITER_VERSIONS(107),
    /** (journal) of open journals whose file was deleted. */
    ORPHAN_JOURNALS(108),
    /** (inode, client lease, hold) of files that stay when they are unlinked. */
    HOLDS(90),
    /** (client lease, hold), to the inode: the index of HOLDS by client. */
    CLIENT_HOLDS(91),
    /** (client lease, hold) of write leases that another hold waits for. */
    RECALLS(92),
    /** (inode, 1 for flock or else 0, client lease, owner), to the locked ranges. */
    LOCKS(93),
    /** (client lease, inode, 1 or 0, owner): the index of LOCKS by client. */
    CLIENT_LOCKS(94),
    /** The bounds of the change log, and the number of client leases. */
    CHANGE_LOG_HEAD(95),
    /** (position) of recent changes. */
    CHANGE_LOG(96),
    /** (client, command number, id) of unfinished {@link Continuation}s. */
    CONTINUATIONS(112),
    /** (inode) of files whose next version a continuation is building. */
    EDITED_FILES(113),
    /** (inode, user) of extent maps that a continuation reads. */
    PINNED_MAPS(114),
    /**
     * (inode, client lease or 0, hold or lease epoch), to the rights that a restricted caller
     * opened it with.
     */
    GRANTS(115),
    /** (inode) of deleted files whose extents have not been purged, to their last attributes. */
    DELETED_ATTRS(116),
    /** (client lease) of client leases with a grace period. */
    GRACES(117),
    /** (client lease, inode) of files whose locks were revoked from a lapsed client lease. */
    REVOKED(118),
    /** (end of the range) of the ranges of inode numbers that belong to a client. */
    DELEGATIONS(119),
    /** (~id) of directory snapshots, so that the newest comes first. */
    SNAPSHOTS(120),
    /** (directory, name), to the id of its snapshot. */
    SNAPSHOT_NAMES(121),
    /** (slot), to the id of its snapshot. */
    SNAPSHOT_SLOTS(122),
    /** The number of snapshots, their space and the last slot. */
    SNAPSHOT_HEAD(123),
    /** (key of a row, 0, snapshot id), to its earlier value; see {@link RowHistory}. */
    HISTORY(124),
    /** (snapshot id, key of a row): the index of HISTORY by snapshot. */
    HISTORY_INDEX(125),
    /**
     * (snapshot id, inode, 1 if deleted or else 0) of files whose data a snapshot keeps, to its
     * bytes.
     */
    RETAINED_FILES(126),
    /**
     * (inode) of files whose retired extents have yet to be examined, to a stamp of their last
     * change.
     */
    REWRITTEN_FILES(127),
    /** (directory) of snapshots that wait for journals and delegations, to the end of the wait. */
    SNAPSHOT_FENCES(128),
    /** (directory, name of a snapshot or VOLUME@SNAP), to its lock and holds. */
    SNAPSHOT_PROTECTIONS(140),
    /** (client lease), to the snapshot that it holds. */
    SEND_HOLDS(141),
    /** The {@link LockClock}. */
    LOCK_CLOCK(142),
    /** The leader's --max-lock and --max-limited-lock, which bound default retentions. */
    MAX_LOCK(180),
    /** (inode) of staged files that outlive their leases, to what resumes their upload. */
    PARTS(190),

    /** (directory) of unfinished transfers, to the id of their marker snapshot. */
    RECEIVES(149),
    /** (directory, volume) of copies and of demoted sources, to their {@link ReplicaRow}. */
    REPLICAS(202),
    /** (name) of the replication jobs for several directories and volumes. */
    SITE_JOBS(203),
    /** (directory, snapshot id) of the snapshots that expire by themselves. */
    SAFETY_SNAPSHOTS(204),
    /** (snapshot id) of the snapshots that were taken as safety snapshots. */
    SAFETY_DETAILS(205),
    /** (directory, volume name or nothing) of snapshot schedules. */
    SCHEDULES(129),
    /** (directory), to the totals of everything below it. */
    USAGE(130),
    /** The first inode that USAGE does not count yet. */
    USAGE_CURSOR(131),
    /** (directory), to its limits. */
    QUOTAS(132),
    /** (inode), to its {@link PendingCharge}. */
    PENDING_CHARGES(150),
    /** (directory), to the totals of the pending charges below it. */
    PENDING_USAGE(151),
    /** (client, directory), to the amount by which that client may exceed the quotas there. */
    OVERDRAFTS(152),
    /** (~id) of the pins of metadata backups. */
    BACKUP_PINS(133),
    /** (pin id, chunk, group) of chunks that only pins keep. */
    PINNED_CHUNKS(134),
    /** (~id) of the metadata backups on the cluster's own disks. */
    DISK_BACKUPS(135),
    /** The last pin that was released for lack of space. */
    PIN_RELEASE(179),
    /** (id) of the keys for S3 gateways, with their secrets. */
    ACCESS_KEYS(136),
    /** (id) of the keys that have limits. */
    KEY_LIMITS(161),
    /** (directory, bucket) of buckets with object lock at or below it, to the default retention. */
    LOCK_BUCKETS(160),
    /** (bucket) of buckets with lifecycle rules. */
    LIFECYCLES(162),
    /** (inode) of frozen files, to their {@link Origin}. */
    ORIGINS(191),
    /** (inode, version, frozen file): the index of ORIGINS by the file that has the extents. */
    KEPT_VERSIONS(192),
    /** The directory of the volumes, and how many of its files have rows. */
    VOLUME_HEAD(220),
    /** (id) of volumes. */
    VOLUMES(221),
    /** (id) of volumes, to their writer and lease. */
    VOLUME_USES(222),
    /** (inode) of the files of volumes, snapshots and stores, to what they belong to. */
    VOLUME_FILES(223),
    /** (volume, id) of the snapshots of volumes. */
    VOLUME_SNAPSHOTS(224),
    /** (volume, id) of those snapshots that are to be absorbed, or that expire. */
    VOLUME_AGENDA(225),
    /** (id) of the volumes that are removed and kept. */
    REMOVED_VOLUMES(226),
    /** (id) of stores. */
    STORES(227),
    /** (store, kind, number) of the files of stores. */
    STORE_FILES(228),
    /** (volume, inode) of the lanes and frozen logs with a volume's writes. */
    OWNED_FILES(229),
    /** (store, epoch, volume or snapshot) of the bases of logs. */
    STORE_EPOCHS(230),
    /** (store, volume, that volume or a snapshot of it) of the logs that use a store. */
    STORE_MEMBERS(231),
    /** (volume, inode of a lane, segment), to the blocks that the volume may read there. */
    LANE_GRANTS(232),
    /** (volume, store) of the volumes that have asked for grants, to whether they have all. */
    GRANT_STATES(235),
    /** (subject, id) of attachments. */
    ATTACHMENTS(233),
    /** (volume), to its fenced clients. */
    VOLUME_FENCES(234),
    /** (name) of a volume whose row a transfer has made void, to the fences of its next row. */
    CARRIED_FENCES(239),
    /** (inode) of deleted files that still have chunks. */
    ORPHANS(25);

    private final byte number;

    Table(int number) {
      this.number = (byte) number;
    }

    /** Whether a key belongs to this table. */
    public boolean has(byte[] key) {
      return key.length >= FIELDS && key[FIELDS - 1] == number;
    }

    public byte[] key() {
      return start(0).array();
    }

    public byte[] key(long a) {
      return start(8).putLong(a).array();
    }

    public byte[] key(long a, long b) {
      return start(16).putLong(a).putLong(b).array();
    }

    public byte[] key(long a, long b, long c) {
      return start(24).putLong(a).putLong(b).putLong(c).array();
    }

    public byte[] key(long a, long b, long c, long d) {
      return start(32).putLong(a).putLong(b).putLong(c).putLong(d).array();
    }

    public byte[] key(long a, String name) {
      byte[] n = FileNames.toBytes(name);
      return start(8 + n.length).putLong(a).put(n).array();
    }

    public byte[] key(long a, long b, String name) {
      byte[] n = FileNames.toBytes(name);
      return start(16 + n.length).putLong(a).putLong(b).put(n).array();
    }

    public byte[] key(String name) {
      byte[] n = FileNames.toBytes(name);
      return start(n.length).put(n).array();
    }

    private ByteBuffer start(int fields) {
      return ByteBuffer.allocate(3 + fields).putShort((short) 0).put(number);
    }
  }

  private static final int FIELDS = 3;

  private Keys() {}

  /** The n-th 8-byte field of a key. */
  public static long number(byte[] key, int n) {
    return ByteBuffer.wrap(key).getLong(FIELDS + 8 * n);
  }

  /** A copy of a key with its first field replaced. */
  static byte[] withFirst(byte[] key, long field) {
    return ByteBuffer.wrap(key.clone()).putLong(FIELDS, field).array();
  }

  /** Whether a key has at least one 8-byte field. */
  static boolean hasField(byte[] key) {
    return key.length >= FIELDS + 8;
  }

  /** The name that follows {@code fields} 8-byte fields. */
  public static String name(byte[] key, int fields) {
    return FileNames.fromBytes(Arrays.copyOfRange(key, FIELDS + 8 * fields, key.length));
  }

  /** The first key after all that start with {@code prefix}. */
  public static byte[] after(byte[] prefix) {
    byte[] end = prefix.clone();
    for (int i = end.length - 1; i >= 0; i--) {
      if (++end[i] != 0) {
        return Arrays.copyOf(end, i + 1);
      }
    }
    throw new IllegalArgumentException("No key comes after this prefix");
  }

  /** The least key above {@code key}. */
  public static byte[] next(byte[] key) {
    return Arrays.copyOf(key, key.length + 1);
  }
}
