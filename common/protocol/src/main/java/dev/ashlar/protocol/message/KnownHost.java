package dev.ashlar.protocol.message;

import java.util.Collection;
import java.util.Collections;
import java.util.List;

/**
 * A host as a command has found it. Its name can be used again, but the id of a disk cannot.
 *
 * @param disks the ids of its disks that were not removed
 */
public record KnownHost(String name, List<String> disks) {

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
