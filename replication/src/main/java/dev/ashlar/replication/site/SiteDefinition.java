package dev.ashlar.replication.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.job.JobSettings;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Creates a replication job at both of its clusters, or changes its settings. The caller holds the
 * {@link JobLock}.
 */
record SiteDefinition(SiteAccess home, SiteAccess peer, String name) {
  /** See {@link SiteReplication#define}. */
  void store(SiteJob.@Nullable Scope scope, JobSettings.Options given, boolean force)
      throws AshlarException {
    SiteJob here = stored(home, peer, force);
    SiteJob there = stored(peer, home, force);
    boolean peerInUse = there != null && there.isInUse();
    SiteJob known = peerInUse || here == null ? there : here;
    SiteJob.Settings settings;
    if (known != null) {
      settings = known.settings();
    } else if (scope != null) {
      settings = new SiteJob.Settings(scope, 0);
    } else {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "There is no job '" + name + "': give its directories, or --volumes");
    }
    if (scope != null && peerInUse && !scope.equals(settings.scope()) && !force) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Job %s copies other data from %s to this site: choose another name for a new job, or add --force to change that one"
              .formatted(name, peer.address));
    }
    settings = changed(settings, scope, given);
    if (scope != null) {
      check(scope, peerInUse ? peer : home, peerInUse ? home : peer);
    }
    // A first site that was lost and set up again becomes the copy of the site in use.
    store(home, peer, here, peerInUse ? Role.DEMOTED : Role.SOURCE, settings);
    store(peer, home, there, Role.COPY, settings);
  }

  /** Refuses a job of this name that has another cluster as its other site. */
  private @Nullable SiteJob stored(SiteAccess site, SiteAccess other, boolean force)
      throws AshlarException {
    SiteJob job = site.find(name).orElse(null);
    if (job != null && job.peerCluster() != other.cluster && !(force && job.isInUse())) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Job %s at %s has another cluster as its other site, at %s: choose another name. If that cluster is lost, %s"
              .formatted(
                  name,
                  site.address,
                  job.peer(),
                  job.isInUse()
                      ? "add --force to replace it"
                      : "first run "
                          + ShellWords.command("ashlar replication promote %s", name)
                          + " at "
                          + site.address));
    }
    return job;
  }

  private void check(SiteJob.Scope scope, SiteAccess source, SiteAccess copy)
      throws AshlarException {
    for (String directory : scope.directories()) {
      if (!source.fs.resolve(directory).attr().isDirectory()) {
        throw new AshlarException(ErrorCode.INVALID, directory + " is no directory");
      }
    }
    if (scope.s3Keys()) {
      SiteKeys.requireAccess(home, peer);
    }
    for (SiteAccess site : List.of(source, copy)) {
      for (SiteJob each : site.fs.snapshots().siteJobs()) {
        if (!each.name().equals(name) && (site == copy || each.peerCluster() == copy.cluster)) {
          requireDisjoint(scope, each);
        }
      }
    }
  }

  private static void requireDisjoint(SiteJob.Scope scope, SiteJob other) throws AshlarException {
    SiteJob.Scope taken = other.scope();
    TreeReply.Copies mine = new TreeReply.Copies(scope.directories());
    TreeReply.Copies theirs = new TreeReply.Copies(taken.directories());
    if ((scope.volumes()
            && taken.volumes()
            && (scope.covers(taken.prefix()) || taken.covers(scope.prefix())))
        || scope.directories().stream().anyMatch(theirs::contains)
        || taken.directories().stream().anyMatch(mine::contains)) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Job "
              + other.name()
              + " already copies some of these: change that job, or leave them out");
    }
  }

  private void store(
      SiteAccess site,
      SiteAccess other,
      @Nullable SiteJob stored,
      Role role,
      SiteJob.Settings settings)
      throws AshlarException {
    SiteJob job =
        stored == null
            ? new SiteJob(
                name,
                0,
                role,
                0,
                other.cluster,
                other.address,
                settings,
                0,
                List.of(),
                List.of(),
                false)
            : stored.withPeer(other.cluster, other.address).withSettings(settings);
    if (!job.equals(stored)) {
      var _ = site.store(job);
    }
  }

  private static SiteJob.Settings changed(
      SiteJob.Settings old, SiteJob.@Nullable Scope scope, JobSettings.Options given) {
    Duration every = given.every();
    Retention retain = given.retain();
    Duration lock = given.lock();
    return new SiteJob.Settings(
        Objects.requireNonNullElse(scope, old.scope()),
        every == null ? old.everyMs() : every.toMillis(),
        given.keep() == null ? old.keep() : given.keep(),
        retain == null ? old.retain() : retain.toString(),
        lock == null ? old.lockMs() : Long.valueOf(lock.toMillis()),
        given.withSnapshots() == null ? old.withSnapshots() : given.withSnapshots());
  }

  /** The options for each member. It gets no interval, or health would call an idle one overdue. */
  static JobSettings.Options history(SiteJob job) {
    SiteJob.Settings settings = job.settings();
    String retain = settings.retain();
    Long lockMs = settings.lockMs();
    return new JobSettings.Options(
        settings.keep(),
        retain == null ? null : Retention.parse(retain),
        lockMs == null ? null : Duration.ofMillis(lockMs),
        settings.withSnapshots(),
        Duration.ZERO);
  }
}
