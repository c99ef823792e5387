package dev.ashlar.master.leader.content;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.lease.LeaseMonitor;
import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.query.SessionQueries;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply.Extents;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.GetExtents;
import dev.ashlar.protocol.message.ExtentRequest.GetLiveRanges;
import dev.ashlar.protocol.message.ExtentRequest.GetUsage;
import dev.ashlar.protocol.message.ExtentRequest.InspectChunk;
import dev.ashlar.protocol.message.ExtentRequest.ListChunkCandidates;
import dev.ashlar.protocol.message.ExtentRequest.ListFileCandidates;
import dev.ashlar.protocol.message.ExtentRequest.OpenExtents;
import dev.ashlar.protocol.message.ExtentRequest.Renew;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;

/** Answers requests about extents and the feature level during one term. Thread-safe. */
public final class ContentService {
  /** Limits the retries when a file is replaced while it is being opened. */
  private static final int OPEN_ATTEMPTS = 10;

  /** The most extents that are returned when an S3 object is opened. */
  private static final int FIRST_EXTENTS = 16;

  private static final long[] NONE = {};

  private final Metadata metadata;
  private final VersionLeases versionLeases;
  private final LeaseMonitor leases;
  private final Supplier<long[]> disksToReadLast;
  private final ReadPins pins;
  private final FeatureUpgrade upgrade;
  private final AtomicLong compactionRequests = new AtomicLong();

  public ContentService(Metadata metadata, LeaseMonitor leases, Supplier<long[]> disksToReadLast) {
    this.disksToReadLast = disksToReadLast;
    this.metadata = metadata;
    versionLeases = new VersionLeases(metadata);
    this.leases = leases;
    pins = leases.pins();
    upgrade = new FeatureUpgrade(metadata, metadata.world()::nanoTime);
  }

  /** Notes that a client has tried to move data that only the cluster's compactor may move. */
  public void requestCompaction() {
    compactionRequests.incrementAndGet();
  }

  public long compactionRequests() {
    return compactionRequests.get();
  }

  public List<Problem> healthReasons() {
    return upgrade.healthReasons();
  }

  public void heard(MasterRequest.Heartbeat h) throws AshlarException {
    upgrade.reported(h.server(), h.featureLevel());
  }

  /** Renews leases and pins before the read barrier, so that a stalled log does not expire them. */
  public void heard(Renew m) {
    leases.renewKnown(m.client(), m.epochs());
    m.pins().forEach(pin -> pins.pin(pin.inode(), pin.version()));
  }

  /** To be called after the read barrier. Errors may be {@link Refusal}s. */
  public MasterReply answer(
      MasterRequest.Content request,
      ClusterView view,
      Tokens tokens,
      FeatureUpgrade.Masters masters)
      throws AshlarException {
    Reader reader = query -> metadata.read(t -> query.apply(new ExtentQueries(t, view, tokens)));
    return switch (request) {
      case OpenExtents m ->
          open(
              m,
              () -> metadata.read(t -> new NamespaceQueries(t).resolve(m.path(), m.followLast())),
              get -> extents(get, view, tokens));
      case GetExtents m -> extents(m, view, tokens);
      case Renew m -> renew(m);
      case GetUsage m -> reader.ask(q -> q.usage(m.inode()));
      case ExtentRequest.LeaseVersion m -> versionLeases.grant(m.inode());
      case ListFileCandidates m -> reader.ask(q -> q.fileCandidates(m));
      case ListChunkCandidates m -> reader.ask(q -> q.chunkCandidates(m));
      case ExtentRequest.ListFrozenNarrowChunks m -> reader.ask(q -> q.frozenNarrowChunks(m));
      case GetLiveRanges m -> reader.ask(q -> q.liveRanges(m));
      case ScanContent m -> reader.ask(q -> q.scan(m));
      case InspectChunk m -> reader.ask(q -> q.inspect(m));
      case FeatureRequest.Upgrade m -> {
        upgrade.raise(m.ignoredServers(), masters);
        yield metadata.read(ContentService::features);
      }
      case FeatureRequest.GetFeatures _ -> metadata.read(ContentService::features);
    };
  }

  public VersionLeases versionLeases() {
    return versionLeases;
  }

  private interface Reader {
    MasterReply ask(Function<ExtentQueries, MasterReply> query);
  }

  /** Resolves the path, again if the file is replaced before its extents are read. */
  static Extents open(
      OpenExtents m,
      Supplier<MasterReply.Resolved> resolve,
      Function<GetExtents, Extents> extents) {
    for (int attempt = 0; attempt < OPEN_ATTEMPTS; attempt++) {
      long inode = resolve.get().attr().inode();
      try {
        return extents.apply(
            new GetExtents(inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, m.limit(), m.client()));
      } catch (Refusal refusal) {
        if (refusal.reply().code() != ErrorCode.NOT_FOUND) {
          throw refusal;
        }
      }
    }
    throw new Refusal(ErrorCode.RETRY, m.path() + " was replaced while it was being opened");
  }

  /**
   * Looks an object up, and for a reader opens the same version of its file. Errors may be {@link
   * Refusal}s.
   */
  public ObjectReply.ResolvedObject open(
      ObjectRequest.Find m,
      Function<Tables, ObjectReply.ResolvedObject> lookup,
      Supplier<ClusterView> view,
      Supplier<Tokens> tokens)
      throws AshlarException {
    for (int attempt = 0; attempt < OPEN_ATTEMPTS; attempt++) {
      ObjectReply.ResolvedObject found = metadata.read(lookup::apply);
      ObjectReply.Node object = found.found().object();
      if (m.reader() == 0 || object == null || object.attr().isDirectory()) {

        return found;
      }
      try {
        Extents first =
            extents(
                new GetExtents(
                    object.attr().inode(),
                    ExtentCommand.LATEST,
                    0,
                    Long.MAX_VALUE,
                    FIRST_EXTENTS,
                    m.reader()),
                view.get(),
                tokens.get());
        if (first.version() == object.attr().version()) {
          return new ObjectReply.ResolvedObject(
              new ObjectReply.Found(found.found().bucket(), object, false, "", first),
              found.settings(),
              found.maxComplianceMs());
        }
      } catch (Refusal refusal) {
        if (refusal.reply().code() != ErrorCode.NOT_FOUND) {
          throw refusal;
        }
      }
    }
    throw new AshlarException(ErrorCode.RETRY, m.key() + " was changed while it was being opened");
  }

  private Extents extents(GetExtents m, ClusterView view, Tokens tokens) {
    if (m.client() == 0) {
      return metadata.read(t -> new ExtentQueries(t, view, tokens).extents(m));
    }
    leases.renew(m.client(), NONE);
    pins.beginOpen(m.inode());
    try {
      return metadata.read(t -> {
        Extents reply = new ExtentQueries(t, view, tokens).extents(m);
        pins.pin(m.inode(), reply.version());
        return reply;
      });
    } finally {
      pins.endOpen(m.inode());
    }
  }

  private MasterReply renew(Renew m) {
    m.pins().forEach(pin -> pins.pin(pin.inode(), pin.version()));
    return new MasterReply.Alive(
        leases.renewHeld(m.client(), m.epochs()),
        metadata.read(t -> new SessionQueries(t).lapsedEpochs(m.epochs())),
        disksToReadLast.get());
  }

  private static MasterReply features(Tables t) {
    return new FeatureReply.Features(t.level(), FeatureLevel.LATEST, false, 0);
  }
}
