package dev.ashlar.csi;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.Programs;
import dev.ashlar.mount.linux.KernelMount;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** The mounts that make a staged volume visible to pods. */
final class Targets {
  private static final long MS_REMOUNT = 32;
  private static final long MS_BIND = 4096;
  private static final String DRAFT_SUFFIX = ".ashlar-draft";

  private Targets() {}

  /**
   * The kubelet creates a staging directory and a target's parent. If this container lacks one, a
   * mount there would not reach the node, and the pod would write to the node's own disk.
   */
  static void requireShared(Path directory) throws IOException {
    if (KernelMount.at(directory).isEmpty() && !Files.isDirectory(directory)) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION,
          "The driver does not share the directory "
              + directory
              + " with the kubelet: set the chart's csi.kubeletDir to the kubelet's real directory, with links resolved, and restart the mounter");
    }
  }

  /** The block device of a mounted file system, or the one whose node is mounted; else empty. */
  static String deviceOf(MountEntry entry) {
    if (entry.root().matches("/(loop|nbd)\\d+") && entry.type().endsWith("tmpfs")) {
      return "/dev" + entry.root();
    }
    return entry.source().matches("/dev/(loop|nbd)\\d+") ? entry.source() : "";
  }

  /** A target other than a draft or the staging path, which may be visible in several places. */
  static Optional<String> find(Path staging, Predicate<MountEntry> ofVolume) throws IOException {
    int depth = staging.getNameCount();
    Path ending = staging.subpath(Math.max(0, depth - 2), depth);
    return MountEntry.all().stream()
        .filter(ofVolume)
        .map(MountEntry::point)
        .filter(point -> !point.endsWith("/" + ending) && !point.endsWith(DRAFT_SUFFIX))
        .findFirst();
  }

  /**
   * Bind-mounts. A change of options does not reach other namespaces, so the mount is prepared
   * elsewhere.
   *
   * @param flags see {@link MountFlags#bits}
   */
  static void bind(Path source, Path target, long flags) throws IOException {
    Path draft = draftOf(target);
    delete(draft);
    for (Path point : List.of(draft, target)) {
      if (!Files.exists(point)) {
        var _ = Files.isDirectory(source) ? Files.createDirectory(point) : Files.createFile(point);
      }
    }
    try {
      Libc.mount(source.toString(), draft, "", MS_BIND, "");
      Libc.mount("", draft, "", MS_REMOUNT | MS_BIND | flags, "");
      Libc.mount(draft.toString(), target, "", MS_BIND, "");
    } catch (Errno e) {
      throw new IOException("Cannot " + e.getMessage(), e);
    } finally {
      delete(draft);
    }
  }

  private static Path draftOf(Path target) {
    return target.resolveSibling(target.getFileName() + DRAFT_SUFFIX);
  }

  static void remove(Path target) throws IOException {
    delete(draftOf(target));
    delete(target);
  }

  private static void delete(Path mountPoint) throws IOException {
    unmount(mountPoint);
    Files.deleteIfExists(mountPoint);
  }

  /** Also if a process outside of the pod, such as a log collector, has a file open. */
  static void unmount(Path target) throws IOException {
    while (KernelMount.at(target).isPresent()) {
      var _ =
          Programs.output(
              "umount", "--lazy", "--internal-only", "--no-canonicalize", target.toString());
    }
  }
}
