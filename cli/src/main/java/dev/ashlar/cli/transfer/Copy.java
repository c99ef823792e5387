package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.Paths;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Clones files and trees within the cluster. Not thread-safe; {@link Tasks} clone the files. */
public final class Copy {
  private final RemoteFiles files;
  private final VolumeLogs volumes;
  private final Tasks tasks;
  private final Progress progress;
  private final List<String> sources;
  private final boolean recursive;
  private final boolean replace;
  private final Targets targets;
  private final RemoteTree tree;

  /**
   * @param recursive whether to copy directories and preserve symbolic links and times
   * @param replace whether existing files are replaced
   */
  public Copy(
      RemoteFiles files,
      Tasks tasks,
      Progress progress,
      List<String> sources,
      boolean recursive,
      boolean replace) {
    this.files = files;
    volumes = new VolumeLogs(files);
    this.tasks = tasks;
    this.progress = progress;
    this.sources = sources;
    this.recursive = recursive;
    this.replace = replace;
    targets = new Targets(sources.stream().map(Copy::name).toList());
    tree = new RemoteTree(files, tasks, targets);
  }

  /** Copies all sources and waits for the result. */
  public void to(Destination destination) throws IOException {
    if (recursive || sources.size() > 1) {
      CopyForecast.require(
          files,
          sources,
          targets,
          destination,
          replace,
          (source, forecast) -> forecast(source, destination, forecast));
    }
    for (String source : sources) {
      if (!tasks.stopped()) {
        tasks.guard(source, () -> operand(source, destination));
      }
    }
    tree.flush();
  }

  private void forecast(String source, Destination to, CopyForecast forecast) throws IOException {
    Attr attr =
        files.resolve(Paths.normalize(source), !recursive || Paths.meansDirectory(source)).attr();
    if (attr.isDirectory() ? recursive : !Paths.meansDirectory(source)) {
      forecast.add(
          new ClusterSource(files),
          TreeWalk.Node.root(Paths.normalize(source), attr),
          name(source),
          to);
    }
  }

  private record ClusterSource(RemoteFiles files) implements CopyForecast.Source {
    @Override
    public Totals charge(TreeWalk.Node entry, boolean exact) throws IOException {
      return exact ? files.charge(entry.attr()) : new Totals(0, entry.attr().size(), 0, 1);
    }

    @Override
    public @Nullable Totals below(TreeWalk.Node directory) throws IOException {
      return files.usage(directory.attr().inode()).totals();
    }

    @Override
    public Stream<MasterReply.Entry> list(TreeWalk.Node directory, Tasks tasks) {
      return TreeWalk.stream(files.listCurrent(directory.attr().inode()));
    }
  }

  /** The name of the copy in a directory; empty if the operand means a directory's content. */
  private static String name(String source) {
    String name = Paths.name(source.replaceAll("/+$", ""));
    return name.equals(".") || name.equals("..") ? "" : name;
  }

  private void operand(String source, Destination to) throws IOException {
    String path = Paths.normalize(source);
    boolean slash = Paths.meansDirectory(source);
    MasterReply.Resolved found = files.resolve(path, !recursive || slash);
    Attr attr = found.attr();
    if (attr.isDirectory()) {
      if (!recursive) {
        throw new FailedException(path + " is a directory; use cp -r to copy it");
      }
      directory(TreeWalk.Node.root(path, attr), name(source), to);
    } else if (slash) {
      throw new FailedException(path + " is not a directory");
    } else if (to.mustBeDirectory() && to.place() != null) {
      throw new FailedException("There is no directory " + to.place().path());
    } else {
      leaf(found.parent(), path, attr, to.forSource(files, name(source)));
    }
  }

  private void directory(TreeWalk.Node source, String name, Destination to) throws IOException {
    requireOutside(
        source, to.place() == null ? to.directoryPath() : Paths.parent(to.place().path()));
    Attr into = to.directory();
    if (name.isEmpty() && into != null) {
      RemoteTree.Directory target = RemoteTree.Directory.existing(into);
      TreeWalk.walk(
          files::listCurrent, tasks, source, target, new Cloner(source, to.directoryPath(), false));
    } else {
      Place place = to.forSource(files, name);
      Cloner cloner = new Cloner(source, place.path(), true);
      TreeWalk.walk(files::listCurrent, tasks, source, cloner.open(source.attr(), place), cloner);
    }
  }

  /** Compares inodes up to the root, because either path may contain symbolic links. */
  private void requireOutside(TreeWalk.Node source, String directory) throws IOException {
    for (String path = directory; ; path += "/..") {
      MasterReply.Resolved ancestor = files.resolve(path, true);
      if (ancestor.attr().inode() == source.attr().inode()) {
        throw intoItself(source);
      }
      if (ancestor.attr().inode() == Attr.ROOT) {
        return;
      }
    }
  }

  private static FailedException intoItself(TreeWalk.Node source) {
    return new FailedException(source.path() + " cannot be copied into itself");
  }

  private void leaf(long parent, String path, Attr attr, Place place) throws IOException {
    if (!volumes.isDirectory(place.parent()) || VolumeFiles.isInternal(Paths.name(path))) {
      volumes.requireOutside(parent, path);
    }
    Get.refuseSpecial(attr, path);
    if (place.holds(files, path, attr)) {
      throw new FailedException(path + " and " + place.path() + " are the same file");
    }
    if (place.existing() != null && !replace) {
      throw new FailedException(place.path() + " already exists");
    }
    tree.claim(place);
    if (attr.type() == FileType.SYMLINK) {
      tasks.start(path, () -> tree.symlink(place, files.readlink(attr.inode()), attr.modifiedNs()));
    } else {
      progress.expect(1, attr.size());
      boolean isVolume = volumes.staysAmongVolumes(parent, path, place);
      tasks.start(path, () -> file(path, attr, place, isVolume));
    }
  }

  private void file(String path, Attr listed, Place place, boolean isVolume) throws IOException {
    if (isVolume) {
      files.cloneVolume(path, listed.inode(), place.name());
    } else if (!Calls.attempt(() -> cloneFile(listed, place), ErrorCode.NOT_FOUND)) {
      cloneFile(files.resolve(path, !recursive).attr(), place); // replaced since it was listed
    }
    progress.bytes(listed.size());
    progress.file();
  }

  private void cloneFile(Attr source, Place place) throws IOException {
    // The copy has a new owner, so it loses the set-ID bits.
    int mode = recursive ? source.mode() & 01777 : Modes.masked(source.mode() & 01777);
    FileAttributes access = access(source, mode, place);
    StageOptions options =
        StageOptions.DEFAULT
            .withMode(access == null ? mode : access.mode())
            .withReplace(replace)
            .withModified(recursive ? source.modifiedNs() : StageOptions.NOW);
    Attr copy = files.copyFile(source.inode(), place.parent(), place.name(), options, access);
    tree.ensureModified(copy, options);
  }

  /** The access to the file that the copy replaces, or else the source's ACL; null without both. */
  private @Nullable FileAttributes access(Attr source, int mode, Place place) throws IOException {
    FileAttributes old = tree.kept(place);
    if (old != null) {
      byte[] acl = old.xattrs().get(Acl.ACCESS);
      return new FileAttributes(
          old.mode(), old.uid(), old.gid(), acl == null ? Map.of() : Map.of(Acl.ACCESS, acl));
    }
    Acl acl = Acl.parse(RemoteTree.xattrs(files, source).get(Acl.ACCESS));
    return acl == null
        ? null
        : new FileAttributes(
            mode,
            FileAttributes.ANY,
            FileAttributes.ANY,
            Map.of(Acl.ACCESS, acl.withMode(mode).toBytes()));
  }

  /** Copies everything below one source directory. */
  private final class Cloner implements TreeWalk.Visitor<RemoteTree.Directory> {
    private final TreeWalk.Node root;
    private final String targetPath;
    private final boolean copyRootAttributes;

    Cloner(TreeWalk.Node root, String targetPath, boolean copyRootAttributes) {
      this.root = root;
      this.targetPath = targetPath;
      this.copyRootAttributes = copyRootAttributes;
    }

    RemoteTree.Directory open(Attr source, Place place) throws IOException {
      RemoteTree.Directory target =
          tree.openDirectory(place, RemoteTree.modeWithoutAcl(files, source));
      if (target.inode() == root.attr().inode()) {
        throw intoItself(root);
      }
      if (target.created() && !source.policy().isEmpty()) {
        files.setDirectoryPolicy(target.inode(), source.policy());
      }
      return target;
    }

    private Place place(TreeWalk.Node source, RemoteTree.Directory parent) throws IOException {
      String relative = source.path().substring(root.path().length() + 1);
      return tree.child(parent, source.name(), Place.below(targetPath, relative));
    }

    @Override
    public RemoteTree.@Nullable Directory enter(
        TreeWalk.Node directory, RemoteTree.Directory parent) throws IOException {
      boolean amongVolumes =
          parent.inode() == Attr.ROOT && VolumeFiles.DIRECTORY.equals("/" + directory.name());
      if (!amongVolumes && volumes.skips(directory.attr().inode(), directory.path())) {
        return null;
      }
      return open(directory.attr(), place(directory, parent));
    }

    @Override
    public void entry(TreeWalk.Node entry, RemoteTree.Directory parent) throws IOException {
      if (entry.attr().isDirectory()) {
        return;
      }
      Place place = place(entry, parent);
      // Each clone gets the data of its store with it.
      if (!VolumeFiles.isInternal(entry.name())
          || !volumes.staysAmongVolumes(entry.parent(), entry.path(), place)) {
        leaf(entry.parent(), entry.path(), entry.attr(), place);
      }
    }

    @Override
    public void leave(TreeWalk.Node directory, RemoteTree.Directory target) throws IOException {
      Attr attr = directory.attr();
      if (copyRootAttributes || attr.inode() != root.attr().inode()) {
        if (target.created()) {
          files.copyXattrs(attr.inode(), target.attr());
        }
        tree.closeDirectory(target, directory.path(), attr.mode(), attr.modifiedNs());
      }
    }
  }
}
