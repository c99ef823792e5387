package dev.ashlar.launcher.local;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.scrub.ScrubHours;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.host.config.DiskSyntax;
import dev.ashlar.host.server.BusyWorkload;
import dev.ashlar.host.server.MasterCommand;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/**
 * The settings that the servers of a local cluster share. Unset values use the servers' own
 * defaults.
 *
 * @param values by flag name
 */
public record ServerSettings(SortedMap<String, String> values) {
  public static final ServerSettings DEFAULT = new ServerSettings(new TreeMap<>());

  private static final String CAPACITY = "capacity";
  private static final String SSD = "ssd";

  private static final String USED_CAPACITY = "64m";
  private static final List<Integer> USED_PERCENTS = List.of(100, 75, 125);

  private enum Kind {
    SIZE,
    DIRECTORY,
    TIME,
    INTERVAL,
    HOURS,
    SWITCH
  }

  /** The flags of {@code up} and keys of the file. */
  private static final Map<String, Kind> FLAGS =
      Map.of(
          CAPACITY,
          Kind.SIZE,
          SSD,
          Kind.DIRECTORY,
          "scrub-period",
          Kind.TIME,
          "scrub-rate",
          Kind.SIZE,
          "scrub-hours",
          Kind.HOURS,
          "rebuild-rate",
          Kind.SIZE,
          MasterCommand.BACKUP_EVERY,
          Kind.INTERVAL,
          BusyWorkload.NAME,
          Kind.SWITCH,
          UsedData.NAME,
          Kind.SWITCH);

  public ServerSettings {
    values = Collections.unmodifiableSortedMap(new TreeMap<>(values));
    values.forEach(ServerSettings::check);
  }

  private static void check(String flag, String value) {
    boolean positive =
        switch (FLAGS.get(flag)) {
          case SIZE -> Sizes.parse(value) > 0;
          case DIRECTORY -> Sizes.parse(value.substring(value.lastIndexOf('=') + 1)) >= 0;
          case TIME -> Durations.parse(value).compareTo(Duration.ZERO) > 0;
          case INTERVAL -> value.equalsIgnoreCase("off") || Durations.parse(value).toSeconds() > 0;
          case HOURS -> ScrubHours.parse(value, ZoneOffset.UTC).minutes() > 0;
          case SWITCH -> true;
          case null -> throw new IllegalArgumentException("there is no setting '" + flag + "'");
        };
    if (!positive) {
      throw new IllegalArgumentException(flag + " must be greater than zero");
    }
  }

  static void addTo(Options options) {
    CommandOptions.add(
        options,
        CommandOptions.value(
            CAPACITY, "SIZE", "capacity limit of each disk (default: the size of its file system)"),
        CommandOptions.value(
            SSD,
            "DIR[=SIZE]",
            "give each chunk server an SSD in DIR/SERVER; stays on for later starts"),
        CommandOptions.value(
            "scrub-period",
            "TIME",
            "verify every block, and new parity, once in this period (default 30d)"),
        CommandOptions.value(
            "scrub-hours",
            "FROM-TO",
            "scrub only in these hours of the local time, such as 22-6 (default 0-24)"),
        CommandOptions.value(
            "scrub-rate", "SIZE", "scrub read limit per disk in bytes per second (default 64MiB)"),
        CommandOptions.value(
            "rebuild-rate", "SIZE", "rebuild limit per server in bytes per second (default 1g)"),
        MasterCommand.backupOption(),
        CommandOptions.flag(
            BusyWorkload.NAME,
            "add a watcher, an attached volume, a snapshot, a quota and a backup pin; stays on for later starts"),
        CommandOptions.flag(
            UsedData.NAME,
            "create a busy cluster with unequal disks that is 75 % full and has had a disk replaced"));
  }

  static ServerSettings of(Invocation in) throws UsageException {
    SortedMap<String, String> given = new TreeMap<>();
    for (String flag : FLAGS.keySet()) {
      String text = FLAGS.get(flag) == Kind.SWITCH && in.has(flag) ? "true" : in.text(flag);
      if (text != null && flag.equals(SSD)) {
        DiskDir ssd =
            new DiskSyntax(in.terminal()::variable)
                .disks(List.of(Setting.flag("--ssd", text)))
                .getFirst();
        given.put(SSD, ssd.path() + "=" + ssd.capacityBytes());
      } else if (text != null) {
        try {
          check(flag, text.strip());
        } catch (IllegalArgumentException e) {
          throw new UsageException("--" + flag + ": " + e.getMessage(), e);
        }
        given.put(flag, text.strip());
      }
    }
    return new ServerSettings(given);
  }

  /** Returns these settings, with unset values taken from {@code others}. */
  ServerSettings over(ServerSettings others) throws FailedException {
    if (!ssdRoot().isEmpty()
        && !others.ssdRoot().isEmpty()
        && !ssdRoot().equals(others.ssdRoot())) {
      throw new FailedException(
          "This cluster has its SSDs in "
              + others.ssdRoot()
              + ": omit --ssd, or name that directory");
    }
    SortedMap<String, String> all = new TreeMap<>(others.values);
    all.putAll(values);
    return new ServerSettings(all);
  }

  /**
   * @throws IllegalArgumentException if a value is invalid
   */
  static ServerSettings load(Properties p) {
    SortedMap<String, String> found = new TreeMap<>();
    for (String flag : FLAGS.keySet()) {
      String value = p.getProperty(flag);
      if (value != null) {
        found.put(flag, value.strip());
      }
    }
    return new ServerSettings(found);
  }

  void store(Properties p) {
    values.forEach(p::setProperty);
  }

  /** The directory of the SSDs, which is stored as DIR=BYTES; empty if there are none. */
  private String ssdRoot() {
    return values.getOrDefault(SSD, "").replaceFirst("=[^=]*$", "");
  }

  /**
   * Returns the arguments for a chunk server with these disks.
   *
   * @param number of the server, from 1
   */
  List<String> arguments(String server, int number, List<Path> disks) {
    List<String> arguments = new ArrayList<>();
    String ssd = values.get(SSD);
    if (ssd != null) {
      arguments.add("--ssd=" + Path.of(ssdRoot(), server) + ssd.substring(ssdRoot().length()));
    }
    String capacity = values.get(CAPACITY);
    for (int i = 0; i < disks.size(); i++) {
      String size = used() ? unequalCapacity(capacity, number, i) : capacity;
      arguments.addAll(List.of("--disk", disks.get(i) + (size == null ? "" : "=" + size)));
    }
    values.forEach((flag, value) -> {
      if (FLAGS.get(flag) != Kind.SWITCH
          && !List.of(CAPACITY, SSD, MasterCommand.BACKUP_EVERY).contains(flag)) {
        arguments.addAll(List.of("--" + flag, value));
      }
    });
    return arguments;
  }

  List<String> masterArguments() {
    List<String> arguments = new ArrayList<>();
    String interval = values.get(MasterCommand.BACKUP_EVERY);
    if (interval != null) {
      arguments.addAll(List.of("--" + MasterCommand.BACKUP_EVERY, interval));
    }
    if (busy()) {
      arguments.add("--" + BusyWorkload.NAME);
    }
    return arguments;
  }

  boolean busy() {
    return used() || Boolean.parseBoolean(values.get(BusyWorkload.NAME));
  }

  boolean hasSsds() {
    return values.containsKey(SSD);
  }

  boolean used() {
    return Boolean.parseBoolean(values.get(UsedData.NAME));
  }

  /**
   * Returns the capacity of a server's disk under --used, in bytes, given the value of --capacity.
   */
  private static String unequalCapacity(@Nullable String average, int server, int disk) {
    long bytes = Sizes.parse(Objects.requireNonNullElse(average, USED_CAPACITY));
    return String.valueOf(bytes / 100 * USED_PERCENTS.get((server + disk) % USED_PERCENTS.size()));
  }
}
