package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.remote.Place;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Detects sources of one command that have the same target. The second is refused, because it would
 * replace the first, which may have no other copy left. Directories merge. Not thread-safe.
 */
public final class Targets {
  /**
   * Final path components that copy a directory's contents, whose names may collide with others.
   */
  private static final Set<String> CONTENTS = Set.of("", ".", "..");

  private final boolean mayCollide;
  private final Set<String> taken = new HashSet<>();

  /**
   * @param names the final component of each source, as typed. If all differ, no targets can
   *     collide, so the possibly millions of names are not recorded.
   */
  public Targets(List<String> names) {
    Set<String> different = new HashSet<>(names);
    mayCollide =
        names.size() > 1
            && (different.size() < names.size() || CONTENTS.stream().anyMatch(different::contains));
  }

  boolean mayCollide() {
    return mayCollide;
  }

  /**
   * Claims the target of a file or link.
   *
   * @throws FailedException if another source has claimed it
   */
  public void take(Place place) throws FailedException {
    take(key(place), place.path());
  }

  /** As {@link #take(Place)}, for a local name. */
  void take(Path path) throws FailedException {
    take(LocalPaths.text(path), path.toString());
  }

  private void take(String key, String path) throws FailedException {
    if (mayCollide && !taken.add(key)) {
      throw collision(path);
    }
  }

  /**
   * Checks the target of a directory, which other directories may share.
   *
   * @throws FailedException if a file or link has claimed it
   */
  void checkDirectory(Place place) throws FailedException {
    if (mayCollide && taken.contains(key(place))) {
      throw collision(place.path());
    }
  }

  /** Identifies a target independently of how its path was spelled. */
  private static String key(Place place) {
    return place.parent() + "/" + place.name();
  }

  private static FailedException collision(String path) {
    return new FailedException(
        "Another source already uses the target "
            + path
            + " and would be overwritten: choose another target");
  }
}
