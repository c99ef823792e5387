package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.client.internal.session.MasterFeed;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.access.RevocationFeed;
import dev.ashlar.protocol.internal.process.ClientProcess;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.JournalRequest;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.RiskPage;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubRequest;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.security.Credentials;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Monitoring, maintenance, security and consistency checks of a cluster. Get it from {@link
 * AshlarFileSystem#admin}; it is closed with that client. Thread-safe.
 */
public final class ClusterAdmin {
  private final ClientServices services;
  private final MasterClient masters;
  private final MasterFeed masterFeed;
  private final @Nullable Credentials credentials;

  ClusterAdmin(ClientServices services, MasterFeed masterFeed, @Nullable Credentials credentials) {
    this.masterFeed = masterFeed;
    this.services = services;
    this.masters = services.masters();
    this.credentials = credentials;
  }

  /** Returns the masters, servers, disks and placement groups, from the leader if there is one. */
  public ClusterStatus status() throws AshlarException {
    ClusterStatus seen = ownStatus();
    if (!seen.leader().equals(seen.answeredBy())) {
      for (ClusterStatus.Master master : seen.masters()) {
        if (master.leader() && !master.clientAddress().isEmpty()) {
          masters.preferLeader(master.clientAddress());
          return ownStatus();
        }
      }
    }
    return seen;
  }

  /**
   * Returns the addresses of the present masters, which this client also learns by itself every few
   * seconds. It waits only two seconds for a leader.
   */
  public List<String> masterAddresses() throws AshlarException {
    return masterFeed.refresh();
  }

  /** Passes on each list of the masters that this client receives, on the receiving thread. */
  public void watchMasters(Consumer<List<String>> listener) {
    masterFeed.watch(listener);
  }

  /**
   * Lists this process in {@code ashlar status} until the client is closed.
   *
   * @param kind such as mount or s3
   * @param detail what it serves, and where
   */
  public void announce(String kind, String detail) {
    String host = ProcFs.read(Path.of("/proc/sys/kernel/hostname"));
    masterFeed.announce(
        new ClientProcess(kind, host, ProcessHandle.current().pid(), Release.VERSION, detail));
  }

  /** The status as seen by whichever master answers. Only the leader knows the chunk servers. */
  private ClusterStatus ownStatus() throws AshlarException {
    return masters.query(new MasterRequest.GetStatus(), MasterReply.StatusReply.class).status();
  }

  /** Returns the leader's verdict on the cluster, and the further failures that it tolerates. */
  public HealthReport health() throws AshlarException {
    return masters.query(new MasterRequest.GetHealth(), MasterReply.HealthReply.class).report();
  }

  /** Returns the servers and disks, with the progress of drains. */
  public Inventory inventory() throws AshlarException {
    return masters
        .query(new MasterRequest.GetInventory(), MasterReply.InventoryReply.class)
        .inventory();
  }

  /**
   * Returns a time by which data may expire. It can be late by a day, but one wrong clock cannot
   * advance it.
   */
  public Instant trustedTime() throws AshlarException {
    return Instant.ofEpochMilli(
        masters.query(new MonitorRequest.GetTrustedTime(), MonitorReply.TrustedTime.class).ms());
  }

  /** Returns the SSDs and their capacity, which {@link AshlarFileSystem#statfs} leaves out. */
  public MonitorReply.Ssds ssds() throws AshlarException {
    return masters.query(new MonitorRequest.GetSsds(), MonitorReply.Ssds.class);
  }

  /** Like {@link AshlarFileSystem#statfs}, but for this policy if it ends in {@code @ssd}. */
  public MasterReply.Space space(String policy) throws AshlarException {
    return masters.query(new MasterRequest.StatFs(policy, 0), MasterReply.Space.class);
  }

  /** The same for the policy of a file, or for that of a directory's new files. */
  public MasterReply.Space space(long inode) throws AshlarException {
    return masters.query(new MasterRequest.StatFs("", inode), MasterReply.Space.class);
  }

  /** Returns the recent throughput of clients and rebuilds. */
  public MonitorReply.Activity activity() throws AshlarException {
    return masters.query(new MonitorRequest.GetActivity(), MonitorReply.Activity.class);
  }

  /** Returns the state of the background jobs and of the leader's duties. */
  public List<JobStatus> jobs() throws AshlarException {
    return monitor(new MonitorRequest.ListJobs(), MonitorReply.Jobs.class).jobs();
  }

  /**
   * Declares that this client takes and removes snapshots periodically, as a schedule or a
   * replication does. The history records those actions as routine, and {@code ashlar events} lists
   * them only with {@code --all}.
   */
  public void markSnapshotsAsRoutine() {
    masters.markAsRoutine();
  }

  /** Sends a request about background jobs; for maintenance processes and gateways. */
  public <T extends MasterReply> T monitor(MonitorRequest request, Class<T> reply)
      throws AshlarException {
    return masters.query(request, reply);
  }

  /** Sends a request about lost data; for {@code ashlar repair}. */
  public <T extends MasterReply> T losses(LossRequest request, Class<T> reply)
      throws AshlarException {
    return masters.query(request, reply);
  }

  /** Returns one page of the files that would be unreadable without these disks. */
  public RiskPage risk(long[] lostDisks, RiskPage.Cursor from) throws AshlarException {
    return masters
        .query(new MasterRequest.GetRisk(lostDisks, from), MasterReply.RiskReply.class)
        .page();
  }

  /** Has every disk verify its checksums and parity now. Does not wait for that. */
  public ScrubReply.Status startScrub() throws AshlarException {
    return masters.query(new ScrubRequest.Start(), ScrubReply.Status.class);
  }

  /** Returns the scrub progress and findings of every disk. */
  public ScrubReply.Status scrubStatus() throws AshlarException {
    return masters.query(new ScrubRequest.GetProgress(), ScrubReply.Status.class);
  }

  /** Changes a server, a disk or the masters, and returns the leader's message. */
  public String administer(AdminRequest request) throws AshlarException {
    return administer(request, _ -> {});
  }

  /**
   * Like {@link #administer(AdminRequest)}. While the action copies a master's store, {@code
   * progress} receives a line for the operator every few seconds.
   */
  public String administer(AdminRequest request, Consumer<String> progress) throws AshlarException {
    return masters.administer(request, progress);
  }

  /** The cluster's feature level and the progress of its migration. */
  public FeatureReply.Features features() throws AshlarException {
    return masters.query(new FeatureRequest.GetFeatures(), FeatureReply.Features.class);
  }

  /**
   * Raises the feature level; see {@link FeatureRequest.Upgrade}. Migration continues afterwards.
   */
  public FeatureReply.Features upgrade(List<String> ignoredServers) throws AshlarException {
    return masters.query(new FeatureRequest.Upgrade(ignoredServers), FeatureReply.Features.class);
  }

  /** The open fsync journals of the cluster. */
  public List<JournalReply.JournalInfo> journals() throws AshlarException {
    return masters.query(new JournalRequest.ListJournals(), JournalReply.Journals.class).journals();
  }

  /**
   * Gives up the unreadable fsyncs of a file whose journal is stuck. Returns a message for the
   * operator.
   */
  public String salvageJournal(long inode) throws AshlarException {
    return masters.query(new JournalRequest.SalvageJournal(inode), MasterReply.Text.class).text();
  }

  /** Revokes every certificate that was issued for a name so far. Needs admin credentials. */
  public SecurityReply.Revocation revoke(String name) throws AshlarException {
    return masters
        .query(
            new SecurityRequest.Revoke(name, services.world().wallMs()),
            SecurityReply.Revocations.class)
        .entries()
        .getFirst();
  }

  /** Revokes a host's certificates up to a time of issue, unless another host has its name. */
  public SecurityReply.Revocation revoke(KnownHost host, long issuedUntilMs)
      throws AshlarException {
    return masters
        .query(new SecurityRequest.RevokeHost(host, issuedUntilMs), SecurityReply.Revocations.class)
        .entries()
        .getFirst();
  }

  /** Lists the revoked identities, and applies the list to this client's credentials at once. */
  public List<SecurityReply.Revocation> revocations() throws AshlarException {
    List<SecurityReply.Revocation> entries =
        masters
            .query(new SecurityRequest.GetRevocations(0), SecurityReply.Revocations.class)
            .entries();
    if (credentials != null) {
      RevocationFeed.apply(entries, credentials);
    }
    return entries;
  }

  /** Lists the credentials that the masters have seen, by name. Needs admin credentials. */
  public List<SecurityReply.SeenCredential> seenCredentials() throws AshlarException {
    return masters
        .query(new SecurityRequest.ListCredentials(), SecurityReply.SeenCredentials.class)
        .entries();
  }

  /** Replaces all token signing keys. Readers continue; writes in progress may fail. */
  public void rotateKeys() throws AshlarException {
    masters.confirm(new SecurityRequest.RotateKeys());
  }

  /** Sends a request about metadata backup and restore; for {@code ashlar metadata}. */
  public <T extends MasterReply> T recovery(RecoveryRequest request, Class<T> reply)
      throws AshlarException {
    return masters.query(request, reply);
  }

  /**
   * The metadata backups and the space that they and snapshots keep. The state that the archive can
   * restore is the first backup, and has no id or inode.
   */
  public RecoveryReply.Protection protection() throws AshlarException {
    RecoveryReply.Protection stored =
        recovery(new RecoveryRequest.GetProtection(), RecoveryReply.Protection.class);
    RecoveryReply.Archive archive = archive();
    RecoveryReply.BackupInfo state = archive.state();
    if (state == null) {
      return stored;
    }
    return new RecoveryReply.Protection(
        Stream.concat(
                Stream.of(new RecoveryReply.DiskBackup(0, state, 0, 0, archive.bytes())),
                stored.backups().stream())
            .toList(),
        stored.pins(),
        stored.snapshots(),
        stored.snapshotBytes());
  }

  /** The archive of the metadata on the disks. */
  public RecoveryReply.Archive archive() throws AshlarException {
    return recovery(new RecoveryRequest.GetArchive(), RecoveryReply.Archive.class);
  }

  /** A page of files with the chunks they refer to. */
  public ExtentReply.ContentPage scanContent(ExtentRequest.ScanContent request)
      throws AshlarException {
    return masters.query(request, ExtentReply.ContentPage.class);
  }

  /** One chunk of {@link #scanContent} as it is now; NOT_FOUND if no file refers to it any more. */
  public ExtentReply.Chunk inspectChunk(long group, long chunk) throws AshlarException {
    return masters
        .query(new ExtentRequest.InspectChunk(group, chunk), ExtentReply.ChunkState.class)
        .chunk();
  }

  /** Reports an unreadable block to the masters, which have it verified and rebuilt. */
  public void reportBad(BlockKey block, long disk, String reason) throws AshlarException {
    masters.confirm(new MasterRequest.ReportBad(block, disk, reason));
  }

  /**
   * Returns a token for the blocks of all chunks, for fsck. With client credentials it can only
   * {@linkplain BlockToken#INSPECT inspect} them; {@link #scanContent} has the tokens for reading.
   */
  public BlockToken readAllToken() throws AshlarException {
    return masters.query(new MasterRequest.GetToken(), MasterReply.TokenReply.class).token();
  }

  /** Explains for each of up to 1,000 blocks why it is on this disk, for fsck. */
  public List<MasterReply.BlockFate> explainBlocks(long disk, List<MasterRequest.BlockEntry> blocks)
      throws AshlarException {
    return masters
        .query(new MasterRequest.ExplainBlocks(disk, blocks), MasterReply.Explained.class)
        .fates();
  }
}
