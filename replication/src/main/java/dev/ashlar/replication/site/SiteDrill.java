package dev.ashlar.replication.site;

import dev.ashlar.client.Guard;
import dev.ashlar.client.Paths;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.tree.NewDirectories;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Trees;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Rehearses a failover while replication goes on. At the second site, it makes writable clones of
 * the job's directories and volumes, as of the last complete transfer, or <i>round</i>.
 */
public final class SiteDrill {
  /** Tells the directory of a drill from one to which a user has given its name. */
  private static final String MARK = "system.drill";

  private SiteDrill() {}

  /** The directory with the clones of the directories, below their own paths. */
  private static String home(SiteJob job) {
    return "/drill-" + job.name();
  }

  private static Map<VolumeRef, Long> clones(SiteAccess site, SiteJob job) throws AshlarException {
    Map<VolumeRef, Long> clones = new LinkedHashMap<>();
    for (VolumeRef volume : site.volumes.names(DrillVolumes.prefix(job))) {
      DrillVolumes.cloneIdentity(site.volumes, job, volume)
          .ifPresent(identity -> clones.put(volume, identity));
    }
    return clones;
  }

  /** The drill's directory, if it exists. Fails if anything else has its name. */
  private static Optional<Attr> findHome(SiteAccess site, SiteJob job) throws AshlarException {
    Attr home = Calls.orNull(() -> site.fs.resolve(home(job), false).attr(), ErrorCode.NOT_FOUND);
    if (home == null
        || site.fs.listxattrs(home.inode()).contains(MARK)
        || (home.isDirectory() && site.fs.readdir(home.inode(), "", 1).entries().isEmpty())) {
      return Optional.ofNullable(home);
    }
    throw new AshlarException(
        ErrorCode.EXISTS,
        "%s is not marked as the directory of a drill, so it was left alone. Rename it, or remove it with %s"
            .formatted(
                ShellWords.quote(home(job)), ShellWords.command("ashlar rm -r %s", home(job))));
  }

  public static void start(SiteAccess site, String name, Consumer<String> notices)
      throws IOException {
    SiteJob job = site.require(name);
    if (job.takenMs() == 0) {
      throw new AshlarException(
          ErrorCode.CONFLICT, "Job " + name + " has no complete round yet: wait for the first");
    }
    if (!clones(site, job).isEmpty() || findHome(site, job).isPresent()) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "The clones of an earlier drill exist: remove them with "
              + ShellWords.command("ashlar replication drill %s --end", name));
    }
    List<Member> members = job.members().stream().filter(member -> !member.removed()).toList();
    if (members.stream().anyMatch(member -> member.volume().isEmpty())) {
      long home = site.fs.mkdir(Attr.ROOT, home(job).substring(1), 0755).inode();
      site.fs.setxattr(home, MARK, new byte[0], false, false);
    }
    // The holds keep the job from removing this round when the next one is complete.
    List<Snapshots.Hold> holds = new ArrayList<>();
    try {
      for (Member member : members) {
        holds.add(hold(site, member));
      }
      for (Member member : members) {
        notices.accept(member.name() + " is cloned as " + clone(site, job, member));
      }
    } finally {
      for (Snapshots.Hold hold : holds) {
        hold.close();
      }
    }
    notices.accept("The clones have the round of " + Instant.ofEpochSecond(job.takenMs() / 1_000));
  }

  private static Snapshots.Hold hold(SiteAccess site, Member member) throws AshlarException {
    return member.volume().isEmpty()
        ? site.fs.snapshots().holdWhileOpen(inode(site, member), member.round())
        : site.volumes.holdWhileOpen(new VolumeRef(member.volume(), member.round()));
  }

  private static long inode(SiteAccess site, Member directory) throws AshlarException {
    return site.fs.resolve(directory.directory()).attr().inode();
  }

  private static String clone(SiteAccess site, SiteJob job, Member member) throws IOException {
    if (member.volume().isEmpty()) {
      String path = home(job) + member.directory();
      NewDirectories parents = NewDirectories.upTo(site.fs, Paths.parent(path));
      long clone = site.fs.mkdirs(path, NewDirectories.MODE).inode();
      parents.follow(site.fs, Paths.parent(member.directory()));
      new Trees(site.fs, site.world)
          .cloneInto(site.fs.snapshots().get(inode(site, member), member.round()), clone);
      return path;
    }
    VolumeRef clone = VolumeRef.parse(DrillVolumes.prefix(job) + member.volume());
    site.volumes.cloneSnapshot(new VolumeRef(member.volume(), member.round()), clone);
    return clone.toString();
  }

  public static void end(SiteAccess site, String name, Consumer<String> notices)
      throws IOException {
    SiteJob job = site.require(name);
    Attr began = Calls.orNull(() -> site.fs.resolve(home(job), false).attr(), ErrorCode.NOT_FOUND);
    for (Map.Entry<VolumeRef, Long> clone : clones(site, job).entrySet()) {
      site.volumes.removeWithSnapshots(clone.getKey(), clone.getValue());
    }
    if (began != null && findHome(site, job).isPresent()) {
      String directory = home(job).substring(1);
      Guard sameHome = site.fs.guard().named(Attr.ROOT, directory, began.inode());
      for (TreeReply.Snapshot left : site.fs.snapshots().list(0)) { // of an interrupted drill
        if (left.name().equals("before-clone") && left.path().startsWith(home(job) + "/")) {
          sameHome
              .snapshot(left)
              .run(() -> site.fs.snapshots().delete(left.directory(), left.name()));
        }
      }
      sameHome.run(() -> new Trees(site.fs, site.world, true).delete(Attr.ROOT, directory));
    }
    notices.accept("The clones of the drill are removed");
  }
}
