package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.disk.SlowDisk;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers what the servers have last said about their storage, and reports a master whose store
 * or disk is full, or whose disk is slow, and a cluster that is only partly encrypted. Thread-safe.
 */
public final class StorageChecks {
  private record Master(
      boolean encrypted, boolean diskFull, @Nullable SlowDisk slowDisk, String storeFull) {}

  private final String leader;

  private final Map<String, Master> masters = new ConcurrentHashMap<>();
  private final Map<String, Boolean> encryptedServers = new ConcurrentHashMap<>();

  public StorageChecks(String leader) {
    this.leader = leader;
  }

  /**
   * @param storeFull why its metadata store must not grow; empty if it may
   */
  public void recordMaster(
      String name,
      boolean encrypted,
      boolean diskFull,
      @Nullable SlowDisk slowDisk,
      String storeFull) {
    masters.put(name, new Master(encrypted, diskFull, slowDisk, storeFull));
  }

  public void recordServer(String name, boolean encrypted) {
    encryptedServers.put(name, encrypted);
  }

  /** Whether all servers that have reported require encryption. */
  public boolean allEncrypted() {
    return masters.values().stream().allMatch(Master::encrypted)
        && !encryptedServers.containsValue(false);
  }

  /** Forgets all but the present masters and chunk servers. */
  public List<Problem> reasons(Collection<String> members, Collection<String> servers) {
    masters.keySet().retainAll(members);
    encryptedServers.keySet().retainAll(servers);
    List<Problem> reasons = new ArrayList<>();
    Map<String, Boolean> encrypted = new TreeMap<>();
    encryptedServers.forEach((name, on) -> encrypted.put("Server " + name, on));
    new TreeMap<>(masters)
        .forEach((name, master) -> {
          encrypted.put("Master " + name, master.encrypted);
          if (master.diskFull) {
            reasons.add(
                Problem.of(
                        HealthCode.MASTER_DISK_FULL,
                        "The file system of master " + name + " is full or nearly so",
                        "Free space there, and start the master if it has stopped")
                    .about(name));
          }
          if (!master.storeFull.isEmpty() && name.equals(leader)) {
            reasons.add(
                Problem.of(
                    HealthCode.METADATA_FULL,
                    "Writes fail: the metadata store of the leader " + name + " is full",
                    master.storeFull));
          } else if (!master.storeFull.isEmpty() && !master.diskFull) {
            reasons.add(
                Problem.of(
                        HealthCode.METADATA_NEARLY_FULL,
                        "Master " + name + " stops once its metadata store is full",
                        master.storeFull)
                    .about(name));
          }
          if (master.slowDisk != null) {
            reasons.add(
                Problem.of(
                        HealthCode.MASTER_DISK_SLOW,
                        "Master %s needs about %d ms for each sync of its log in %s"
                            .formatted(name, master.slowDisk.syncMs(), master.slowDisk.directory()),
                        "Check the kernel's log on its host. If that disk is failing, "
                            + changeDisk(master.slowDisk, members.size()))
                    .about(name));
          }
        });
    encrypted.forEach((who, on) -> {
      if (!on && encrypted.containsValue(true)) {
        reasons.add(
            Problem.of(
                    HealthCode.ENCRYPTION_MIXED,
                    who + " does not require encryption, but others do",
                    "Move it to encrypted disks, and start it with --require-encryption. On a host from 'init' or 'join', run 'ashlar leave', erase its devices with 'wipefs --all', and join with --encrypt")
                .about(who));
      }
    });
    return reasons;
  }

  /** A new master copies the metadata from the others, which must have a majority without it. */
  private static String changeDisk(SlowDisk disk, int masters) {
    return masters > 2
        ? StatusChecks.REPLACE_MASTER
        : "run 'systemctl stop ashlar-master' there, move %s to another disk, set dir= in its master.conf to the new path, and run 'systemctl start ashlar-master'"
            .formatted(disk.directory());
  }
}
