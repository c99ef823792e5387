package dev.ashlar.hadoop;

import com.sun.security.auth.module.UnixSystem;
import dev.ashlar.client.Owner;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.hadoop.util.Shell;

/** Maps user and group names to numeric ids and back, with this host's getent. Thread-safe. */
final class Accounts {
  static final Accounts USERS = new Accounts("passwd");
  static final Accounts GROUPS = new Accounts("group");
  private static final int MAX_CACHED = 10_000;
  private static final long TIMEOUT_MS = 10_000;
  private static final Duration LIFETIME = Duration.ofMinutes(5);
  private static final int NOT_FOUND = 2;

  private record Cached(List<String> fields, long untilNs) {}

  private final String database;
  private final Map<String, Cached> cache = new ConcurrentHashMap<>();

  private Accounts(String database) {
    this.database = database;
  }

  /** Returns the name of an id, or the id in decimal if it has none. */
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
    Cached known = cache.get(key);
    if (known != null && known.untilNs - System.nanoTime() > 0) {
      return known.fields;
    }
    Shell.ShellCommandExecutor getent =
        new Shell.ShellCommandExecutor(
            new String[] {"getent", database, "--", key}, null, null, TIMEOUT_MS);
    List<String> fields = List.of();
    try {
      getent.execute();
      fields = List.of(getent.getOutput().strip().split(":", -1));
    } catch (InterruptedIOException e) {
      Thread.currentThread().interrupt();
      return fields;
    } catch (IOException e) {
      if (known != null && getent.getExitCode() != NOT_FOUND) {
        fields = known.fields; // better than nothing while the database is down
      }
    }
    if (cache.size() >= MAX_CACHED) {
      cache.clear();
    }
    cache.put(key, new Cached(fields, System.nanoTime() + LIFETIME.toNanos()));
    return fields;
  }
}
