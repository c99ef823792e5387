package dev.ashlar.host.setup.machine;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.cli.status.DiskDetailsQuery;
import dev.ashlar.cli.status.ProcessesQuery;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.RecoveryCompletion;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.host.admin.RecoverySurvey;
import dev.ashlar.host.admin.RunningMasters;
import dev.ashlar.maintenance.ArchiveWaits;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.process.ClientProcess;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The masters of a real cluster, reached through the client. */
public record RemoteMasters(AshlarFileSystem fs, List<String> addresses) implements Masters {
  static Masters connect(HostDefaults settings, Duration deadline) throws IOException {
    // The client tries the neighboring ports of a single address, unless it is listed twice.
    List<String> masters =
        Stream.concat(settings.masters().stream(), settings.masters().stream().limit(1)).toList();
    return new RemoteMasters(
        AshlarFileSystem.connect(
            ClientConfig.of(masters).withMasterDeadline(deadline),
            settings.credentials() == null ? null : Credentials.load(settings.credentials())),
        settings.masters());
  }

  @Override
  public ClusterStatus status() throws IOException {
    return fs.admin().status();
  }

  @Override
  public Inventory inventory() throws IOException {
    return fs.admin().inventory();
  }

  @Override
  public Map<String, DiskDetails> diskDetails() throws IOException {
    return DiskDetailsQuery.fetch(fs.admin());
  }

  @Override
  public FeatureReply.Features features() throws IOException {
    return fs.admin().features();
  }

  @Override
  public int featureLevel() throws IOException {
    return fs.featureLevel();
  }

  @Override
  public HealthReport health() throws IOException {
    return fs.admin().health();
  }

  @Override
  public Optional<Safeguards> safeguards(List<String> bucketRoots) {
    try {
      List<NotifyTarget.Kind> targets =
          fs
              .admin()
              .monitor(new AlertRequest.ListTargets(), AlertReply.Targets.class)
              .targets()
              .stream()
              .map(status -> status.target().kind())
              .toList();
      return Optional.of(
          new Safeguards(
              targets.stream().anyMatch(kind -> kind != NotifyTarget.Kind.PING),
              targets.contains(NotifyTarget.Kind.PING),
              !fs.snapshots().schedules().isEmpty(),
              !fs.snapshots().siteJobs().isEmpty() || !fs.snapshots().replicas(0, "").isEmpty(),
              openBuckets(bucketRoots)));
    } catch (AshlarException e) {
      return Optional.empty(); // advice must never fail a check
    }
  }

  /** The paths of the buckets whose modes let a group or all users list them. */
  private List<String> openBuckets(List<String> configured) throws AshlarException {
    Set<String> roots = bucketRoots(ProcessesQuery.fetch(fs.admin()).clients());
    roots.addAll(configured);
    List<String> open = new ArrayList<>();
    for (String root : roots) {
      open.addAll(openBuckets(root));
    }
    return open;
  }

  private List<String> openBuckets(String path) throws AshlarException {
    Attr root =
        Calls.orNull(
            () -> fs.resolve(path).attr(),
            ErrorCode.NOT_FOUND,
            ErrorCode.NOT_DIRECTORY,
            ErrorCode.PERMISSION);
    List<String> open = new ArrayList<>();
    for (String after = ""; root != null && root.isDirectory() && after != null; ) {
      MasterReply.Entries page = fs.readdir(root.inode(), after, 1_000);
      page.entries().stream()
          .filter(entry -> entry.attr().isDirectory() && !entry.name().startsWith("."))
          .filter(entry -> (entry.attr().mode() & 0044) != 0)
          .forEach(entry -> open.add(Subtrees.child(path, entry.name())));
      after = page.more() ? page.entries().getLast().name() : null;
    }
    return open;
  }

  @Override
  public MonitorReply.Ssds ssds() throws IOException {
    return fs.admin().ssds();
  }

  @Override
  public MasterReply.Space space() throws IOException {
    return fs.statfs();
  }

  @Override
  public String progress() {
    try (RpcClient rpc = new RpcClient("progress", Role.MASTER, fs.credentials())) {
      return ProgressMeter.ask(RealWorld.INSTANCE, rpc, addresses);
    }
  }

  @Override
  public String diskProgress(String serverAddress) {
    try (RpcClient rpc = new RpcClient("progress", Role.CHUNK_SERVER, fs.credentials());
        RpcReply reply =
            rpc.call(serverAddress, new ChunkRequest.GetServerState(), Duration.ofSeconds(5))) {
      return reply.message() instanceof ChunkReply.ServerState state ? state.progress() : "";
    } catch (AshlarException e) {
      return ""; // the caller's deadline decides how long the server may be silent
    }
  }

  @Override
  public String administer(AdminRequest request) throws IOException {
    return fs.admin().administer(request);
  }

  @Override
  public long issuedUntilMs(String name) throws IOException {
    return fs.admin().seenCredentials().stream()
        .filter(seen -> seen.name().equals(name))
        .mapToLong(SecurityReply.SeenCredential::issuedMs)
        .reduce(System.currentTimeMillis(), Math::max);
  }

  @Override
  public long revoke(KnownHost host, long issuedUntilMs) throws IOException {
    return fs.admin().revoke(host, issuedUntilMs).issuedUntilMs();
  }

  @Override
  public void awaitArchive() throws IOException {
    var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
  }

  @Override
  public boolean isHeld() throws IOException {
    return !fs.admin()
        .recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class)
        .holdReason()
        .isEmpty();
  }

  @Override
  public boolean awaitsDecision() throws IOException {
    return RecoveryCompletion.isUnderWay(fs);
  }

  @Override
  public boolean serverAnswers(String address) {
    try (RpcClient rpc = new RpcClient("recovery", Role.CHUNK_SERVER, fs.credentials())) {
      rpc.call(address, new ChunkRequest.GetServerState(), Duration.ofSeconds(5)).close();
      return true;
    } catch (AshlarException e) {
      return false;
    }
  }

  @Override
  public void requireNoMajority(List<String> masters) throws IOException {
    try (RunningMasters running = new RunningMasters(fs.credentials())) {
      running.requireNoMajority(masters);
    }
  }

  @Override
  public void recover(
      RecoverySources sources,
      Path directory,
      boolean acceptFollows,
      Terminal terminal,
      Confirmation confirmation)
      throws UsageException, IOException {
    try (RecoverySurvey survey =
        new RecoverySurvey(
            sources, fs.credentials(), RestoredDirectory.scratchDirectory(directory), terminal)) {
      var _ = survey.run();
      confirmation.require("Recover the cluster from this state?");
      survey.writeTo(directory, acceptFollows);
      survey.requireNoBetterMaster();
    }
  }

  @Override
  public boolean completeRecovery(Terminal terminal, Confirmation beforeAccept)
      throws UsageException, IOException, InterruptedException {
    return new RecoveryCompletion(fs, terminal).run(beforeAccept);
  }

  @Override
  public int run(CliCommand command, Invocation in)
      throws UsageException, IOException, InterruptedException {
    return command.run(in);
  }

  @Override
  public void close() {
    fs.close();
  }

  /** The default directory of the buckets, and those of the gateways that run. */
  public static Set<String> bucketRoots(List<ClientProcess> processes) {
    Set<String> roots = new TreeSet<>(Set.of(ObjectStore.DEFAULT_ROOT));
    for (ClientProcess process : processes) {
      int end = process.detail().lastIndexOf(" at "); // a gateway reports "ROOT at ADDRESS"
      if (process.kind().equals("s3") && process.detail().startsWith("/") && end > 0) {
        roots.add(Paths.normalize(process.detail().substring(0, end)));
      }
    }
    return roots;
  }
}
