package dev.ashlar.cli.transfer;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.remote.Place;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The names that the sources of one call go to. Where two meet, the second is refused: it would
 * replace the first, which may have no other copy any more. Directories merge. For one thread.
 */
public final class Targets {
  /**
   * Last names of directories that put their contents, whatever these are called, beside others.
   */
  private static final Set<String> CONTENTS = Set.of("", ".", "..");

  private final boolean mayMeet;
  private final Set<String> taken = new HashSet<>();

  /**
   * @param names the last name of each source as it was typed. If all differ, so does all that is
   *     in their trees, and none of the millions of names there may be is remembered.
   */
  public Targets(List<String> names) {
    Set<String> different = new HashSet<>(names);
    mayMeet =
        names.size() > 1
            && (different.size() < names.size() || CONTENTS.stream().anyMatch(different::contains));
  }

  /**
   * A source that is no directory goes here.
   *
   * @throws FailedException if another one does
   */
  public void take(Place place) throws FailedException {
    take(key(place), place.path());
  }

  /** As {@link #take(Place)}, for a local name. */
  void take(Path path) throws FailedException {
    take(path.toString(), path.toString());
  }

  private void take(String key, String path) throws FailedException {
    if (mayMeet && !taken.add(key)) {
      throw met(path);
    }
  }

  /**
   * A directory goes here.
   *
   * @throws FailedException if another source does that is none
   */
  void share(Place place) throws FailedException {
    if (mayMeet && taken.contains(key(place))) {
      throw met(place.path());
    }
  }

  /** The same however the path was written. */
  private static String key(Place place) {
    return place.parent() + "/" + place.name();
  }

  private static FailedException met(String path) {
    return new FailedException(
        "Another source already uses the target "
            + path
            + " and would be overwritten: choose another target");
  }
}
