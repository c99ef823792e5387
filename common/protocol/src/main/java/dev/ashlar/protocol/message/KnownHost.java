package dev.ashlar.protocol.message;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A host as a command has found it. Its name can be used again, but the id of a disk cannot.
 *
 * @param disks the ids of its disks that were not removed
 */
public record KnownHost(String name, List<String> disks) {
  /** Begins the last argument of an {@link MasterRequest.Administer} that has this condition. */
  public static final String ARGUMENT = "disks=";

  /** The condition of an action on a server, or null if it has none. */
  public static @Nullable KnownHost of(MasterRequest.Administer request) {
    List<String> words = request.arguments();
    if (!request.action().startsWith("server-")
        || words.size() < 2
        || !words.getLast().startsWith(ARGUMENT)) {
      return null;
    }
    return new KnownHost(
        words.getFirst(), List.of(words.getLast().substring(ARGUMENT.length()).split(",", -1)));
  }

  /** The arguments of an action that applies only to this host. They need feature level 8. */
  public List<String> arguments() {
    return List.of(name, ARGUMENT + String.join(",", disks));
  }

  /** Whether the disks that the name has now are those of another host. */
  public boolean isReplacedBy(Collection<String> present) {
    return !present.isEmpty() && Collections.disjoint(present, disks);
  }

  /** Tells a user that the host has been replaced. */
  public String failure() {
    return "Another host has joined as "
        + name
        + " since this command began, and it stays: see 'ashlar server list'";
  }
}
