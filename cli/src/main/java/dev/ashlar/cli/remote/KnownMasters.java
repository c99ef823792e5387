package dev.ashlar.cli.remote;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import java.io.UncheckedIOException;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;

/**
 * Lets a client outlive the masters that {@code client.conf} names, by recording those that it
 * learns in that file's {@link MasterLists}. A client of another cluster records nothing.
 */
public final class KnownMasters {
  private KnownMasters() {}

  /** Records the masters from now on. Returns false if the command has named its cluster itself. */
  public static boolean storeWhenLearned(AshlarFileSystem fs, Invocation in) {
    boolean named =
        in.has(ClusterOptions.CLUSTER)
            || in.terminal().variable(ClusterOptions.CLUSTER_VARIABLE) != null;
    MasterLists lists = named ? MasterLists.NONE : listsIf(_ -> true, in.terminal());
    fs.admin().watchMasters(lists::store);
    return !lists.files().isEmpty();
  }

  /** The same for a process that was given the addresses by a command, perhaps long ago. */
  public static void storeWhenLearned(AshlarFileSystem fs, List<String> given, Terminal terminal) {
    fs.admin().watchMasters(listsOfCluster(given, terminal)::store);
  }

  /** Adds the recorded addresses to those that a command has passed on. */
  public static List<String> withStored(List<String> given, Terminal terminal) {
    return listsOfCluster(given, terminal).mergeWith(given);
  }

  private static MasterLists listsOfCluster(List<String> masters, Terminal terminal) {
    return listsIf(defaults -> !Collections.disjoint(masters, defaults.masters()), terminal);
  }

  private static MasterLists listsIf(Predicate<HostDefaults> applies, Terminal terminal) {
    try {
      HostDefaults defaults = HostDefaults.load(terminal);
      return defaults != null && applies.test(defaults) ? defaults.lists() : MasterLists.NONE;
    } catch (UncheckedIOException e) {
      return MasterLists.NONE; // a process that depends on client.conf reports that itself
    }
  }
}
