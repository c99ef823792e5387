package dev.ashlar.hadoop;

import com.sun.security.auth.module.UnixSystem;
import dev.ashlar.client.Owner;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.hadoop.util.Shell;
import org.jspecify.annotations.NullMarked;

/** Maps between names and numbers with a database of this host. Thread-safe. */
@NullMarked
final class Accounts {
  static final Accounts USERS = new Accounts("passwd");
  static final Accounts GROUPS = new Accounts("group");
  private static final int MAX_CACHED = 10_000;
  private static final long TIMEOUT_MS = 10_000;

  private final String database;
  private final Map<String, List<String>> cache = new ConcurrentHashMap<>();

  private Accounts(String database) {
    this.database = database;
  }

  /** The number itself if it has no name. */
  String name(int id) {
    String number = Integer.toUnsignedString(id);
    List<String> entry = entry(number);
    return entry.isEmpty() ? number : entry.getFirst();
  }

  int id(String name) throws IOException {
    List<String> entry = entry(name);
    try {
      return Integer.parseUnsignedInt(entry.isEmpty() ? name : entry.get(2));
    } catch (NumberFormatException e) {
      throw new IOException(
          "'"
              + name
              + "' is not in this host's "
              + database
              + " database: add it, or give a number",
          e);
    }
  }

  /** The owner of a user's new files. An unknown user gets that of this process. */
  static Owner owner(String user) throws IOException {
    List<String> entry = USERS.entry(user);
    if (entry.isEmpty()) {
      UnixSystem process = new UnixSystem();
      return new Owner((int) process.getUid(), (int) process.getGid());
    }
    return new Owner(USERS.id(user), Integer.parseUnsignedInt(entry.get(3)));
  }

  /** The fields of a line of the database; none if there is no such line. */
  private List<String> entry(String key) {
    List<String> known = cache.get(key);
    if (known != null) {
      return known;
    }
    Shell.ShellCommandExecutor getent =
        new Shell.ShellCommandExecutor(
            new String[] {"getent", database, "--", key}, null, null, TIMEOUT_MS);
    List<String> entry = List.of();
    try {
      getent.execute();
      entry = List.of(getent.getOutput().strip().split(":", -1));
    } catch (IOException e) {
      if (getent.isTimedOut()) {
        return entry; // the next call asks again
      }
    }
    if (cache.size() >= MAX_CACHED) {
      cache.clear();
    }
    cache.put(key, entry);
    return entry;
  }
}
