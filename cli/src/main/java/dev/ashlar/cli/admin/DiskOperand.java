package dev.ashlar.cli.admin;

import dev.ashlar.cli.status.DiskDetailsQuery;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.message.Inventory;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Translates a drive's serial number or device, as a user types it, into the id of its disk. The
 * masters themselves understand only ids and SERVER:PATH.
 */
public final class DiskOperand {
  private static final String HEXADECIMAL = "(?i)(0x)?[0-9a-f]+";
  private static final int MAX_LISTED = 6;

  private DiskOperand() {}

  /** Returns an operand that the masters understand. */
  public static String resolve(String text, ClusterAdmin admin) throws AshlarException {
    Inventory inventory = admin.inventory();
    return isKnownToMasters(text, inventory)
        ? text
        : resolve(text, inventory, DiskDetailsQuery.fetch(admin));
  }

  /**
   * Returns the id of the disk that has the named drive. Text that may be an id or SERVER:PATH is
   * returned unchanged, so that the masters decide about it.
   *
   * @param details by disk id
   * @throws AshlarException NOT_FOUND if no disk has the drive, INVALID if several do
   */
  public static String resolve(String text, Inventory inventory, Map<String, DiskDetails> details)
      throws AshlarException {
    if (isKnownToMasters(text, inventory)) {
      return text;
    }
    List<Inventory.Disk> all =
        inventory.disks().stream()
            .filter(disk -> hasDrive(disk, details.get(disk.id()), text))
            .toList();
    List<Inventory.Disk> present =
        all.stream().filter(disk -> !disk.mode().equals("removed")).toList();
    List<Inventory.Disk> matches = present.isEmpty() ? all : present;
    if (matches.size() == 1) {
      requireServer(text, matches.getFirst(), inventory, details);
      return matches.getFirst().id();
    }
    if (!matches.isEmpty()) {
      throw ambiguous(text, matches);
    }
    if (text.matches(HEXADECIMAL) || (text.contains(":") && !text.contains(":/dev/"))) {
      return text;
    }
    throw new AshlarException(
        ErrorCode.NOT_FOUND,
        "No disk has the id, serial number or device '" + text + "': see 'ashlar disk list'");
  }

  /**
   * Each host has its own device names. A name that matches only one disk may be meant for another
   * host, whose drive has died or has never been reported.
   */
  private static void requireServer(
      String text, Inventory.Disk match, Inventory inventory, Map<String, DiskDetails> details)
      throws AshlarException {
    DiskDetails known = details.get(match.id());
    boolean isSerial =
        known != null
            && known.drives().stream().anyMatch(drive -> drive.serial().equalsIgnoreCase(text));
    if (!isSerial
        && !text.startsWith(match.server() + ":")
        && inventory.disks().stream().anyMatch(disk -> !disk.server().equals(match.server()))) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Each host has its own device names. Add the server, as in %s:%s, or give the disk's id"
              .formatted(match.server(), text));
    }
  }

  /** Ids, paths and the names of servers take precedence over serial numbers and devices. */
  private static boolean isKnownToMasters(String text, Inventory inventory) {
    String digits = text.toLowerCase(Locale.ROOT);
    return inventory.servers().stream().anyMatch(server -> server.name().equals(text))
        || inventory.disks().stream()
            .anyMatch(disk ->
                (digits.length() >= 4 && disk.id().startsWith(digits))
                    || text.equals(disk.server() + ":" + disk.path()));
  }

  private static boolean hasDrive(Inventory.Disk disk, @Nullable DiskDetails details, String text) {
    String server = disk.server() + ":";
    String name = text.startsWith(server) ? text.substring(server.length()) : text;
    return details != null
        && !name.isEmpty()
        && details.drives().stream()
            .anyMatch(drive ->
                drive.serial().equalsIgnoreCase(name)
                    || drive.device().equals(name)
                    || drive.device().equals("/dev/" + name));
  }

  private static AshlarException ambiguous(String text, List<Inventory.Disk> matches) {
    String listed =
        matches.stream()
            .limit(MAX_LISTED)
            .map(disk -> disk.id() + " (" + disk.server() + ", " + disk.path() + ")")
            .collect(Collectors.joining(", "));
    boolean onePerServer =
        matches.stream().map(Inventory.Disk::server).distinct().count() == matches.size();
    return new AshlarException(
        ErrorCode.INVALID,
        "'%s' matches %s disks: %s%s. %s"
            .formatted(
                text,
                matches.size(),
                listed,
                matches.size() > MAX_LISTED ? " and others" : "",
                onePerServer
                    ? "Add the server, as in "
                        + matches.getFirst().server()
                        + ":"
                        + text
                        + ", or give the disk's id"
                    : "Give the disk's id"));
  }
}
