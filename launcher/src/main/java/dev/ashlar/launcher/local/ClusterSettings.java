package dev.ashlar.launcher.local;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.linux.AtomicFile;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The configuration of a local cluster, stored in cluster.properties by the first {@code up}.
 *
 * @param masterNames in the order of their ports
 * @param processes whether each server runs in its own process
 * @param port the first master's client port; the others follow, see docs/start/LOCAL-CLUSTER.md
 * @param downAfter the time without a heartbeat after which a server is declared down
 * @param each the settings that all chunk servers share
 * @param formed whether all masters have run once; after that, an empty master directory means lost
 *     Raft state
 * @param secure whether all connections use mutual TLS
 * @param http "auto", "off" or HOST:PORT; see {@link LocalHttp}
 */
public record ClusterSettings(
    List<String> masterNames,
    int servers,
    int disks,
    String policy,
    int port,
    boolean processes,
    Duration downAfter,
    ServerSettings each,
    boolean formed,
    boolean secure,
    String http) {
  public static final int PORTS_FOR_MASTERS = 10;
  static final int MAX_MASTERS = 5;
  static final int MAX_SERVERS = 200;
  static final String HOST = HttpOption.LOOPBACK;
  private static final int RAFT_OFFSET = 5;

  public ClusterSettings {
    masterNames = List.copyOf(masterNames);
  }

  /** Returns the master names of a new cluster. */
  public static List<String> firstNames(int masters) {
    return IntStream.rangeClosed(1, masters).mapToObj(i -> "master-" + i).toList();
  }

  int masters() {
    return masterNames.size();
  }

  List<String> serverNames() {
    return IntStream.rangeClosed(1, servers).mapToObj(i -> "server-" + i).toList();
  }

  /**
   * @param index from 1
   */
  int masterPort(int index) {
    return port + index - 1;
  }

  /**
   * @param index from 1
   */
  int raftPort(int index) {
    return port + RAFT_OFFSET + index - 1;
  }

  /**
   * @param index from 1
   */
  int serverPort(int index) {
    return port + PORTS_FOR_MASTERS + index - 1;
  }

  /** Returns the ports of all masters and chunk servers. */
  List<Integer> ports() {
    List<Integer> all = new ArrayList<>();
    for (int i = 1; i <= masters(); i++) {
      all.add(masterPort(i));
      all.add(raftPort(i));
    }
    for (int i = 1; i <= servers; i++) {
      all.add(serverPort(i));
    }
    return all;
  }

  public List<String> masterAddresses() {
    return IntStream.rangeClosed(1, masters()).mapToObj(i -> HOST + ":" + masterPort(i)).toList();
  }

  /** Returns the value for --cluster and ASHLAR_CLUSTER. */
  public String address() {
    return masterAddresses().stream().collect(Collectors.joining(","));
  }

  ClusterSettings withFormed() {
    return new ClusterSettings(
        masterNames, servers, disks, policy, port, processes, downAfter, each, true, secure, http);
  }

  /**
   * Replaces a master that lost its directory with one that has a new name.
   *
   * @param index from 1
   */
  ClusterSettings withNewMaster(int index) {
    int last =
        masterNames.stream()
            .mapToInt(n -> Integer.parseInt(n.substring(n.lastIndexOf('-') + 1)))
            .max()
            .orElse(0);
    List<String> names = new ArrayList<>(masterNames);
    names.set(index - 1, "master-" + (last + 1));
    return new ClusterSettings(
        names, servers, disks, policy, port, processes, downAfter, each, formed, secure, http);
  }

  /** Checks that there are enough disks for the policy, and that all ports are valid. */
  void check() throws FailedException {
    if (Policy.parse(policy).ssd()) {
      throw new FailedException(Policies.noSsdDefault(Policy.parse(policy)));
    }
    int width = Policy.parse(policy).width();
    if (servers * disks < width) {
      throw new FailedException(
          "The policy "
              + policy
              + " needs "
              + width
              + " disks, but "
              + Plural.of(servers, "server")
              + " with "
              + Plural.of(disks, "disk")
              + " each provide only "
              + servers * disks
              + ": give more --servers, or a narrower --policy");
    }
    if (serverPort(servers) > 65535) {
      throw new FailedException(
          "Port " + port + " is too high: the last server's port would be " + serverPort(servers));
    }
  }

  public static ClusterSettings load(Path file) throws IOException {
    Properties p = new Properties();
    try (Reader reader = Files.newBufferedReader(file)) {
      p.load(reader);
      return new ClusterSettings(
          names(requiredProperty(p, "masters")),
          Integer.parseInt(requiredProperty(p, "servers")),
          Integer.parseInt(requiredProperty(p, "disks")),
          Policy.parse(requiredProperty(p, "policy")).toString(),
          Integer.parseInt(requiredProperty(p, "port")),
          Boolean.parseBoolean(requiredProperty(p, "processes")),
          Durations.parse(requiredProperty(p, "down-after")),
          ServerSettings.load(p),
          Boolean.parseBoolean(requiredProperty(p, "formed")),
          !p.getProperty("secure", "false").strip().equals("false"),
          normalizeHttp(p.getProperty("http", LocalHttp.AUTO)));
    } catch (UsageException | IllegalArgumentException | CharacterCodingException e) {
      throw new FailedException(
          file
              + " cannot be read ("
              + e.getMessage()
              + "): correct it, or remove the whole directory if its data is not needed",
          e);
    }
  }

  private static List<String> names(String text) {
    List<String> names = Arrays.stream(text.split(",", -1)).map(String::strip).toList();
    if (names.size() > MAX_MASTERS || !names.stream().allMatch(n -> n.matches("master-\\d{1,6}"))) {
      throw new IllegalArgumentException(
          "masters must be names like master-1, separated by commas");
    }
    return names;
  }

  private static String requiredProperty(Properties p, String key) {
    String value = p.getProperty(key);
    if (value == null) {
      throw new IllegalArgumentException("the key '" + key + "' is missing");
    }
    return value.strip();
  }

  /** Writes and syncs the settings, and replaces the file atomically. */
  void store(Path file) throws IOException {
    Properties p = new Properties();
    p.setProperty("masters", String.join(",", masterNames));
    p.setProperty("servers", "" + servers);
    p.setProperty("disks", "" + disks);
    p.setProperty("policy", policy);
    p.setProperty("port", "" + port);
    p.setProperty("processes", "" + processes);
    p.setProperty("down-after", Durations.exact(downAfter));
    each.store(p);
    p.setProperty("formed", "" + formed);
    p.setProperty("secure", "" + secure);
    p.setProperty("http", http);
    StringWriter text = new StringWriter();
    p.store(text, "A local Ashlar cluster. Read by 'up' and 'down'.");
    AtomicFile.replace(file, text.toString().getBytes(StandardCharsets.UTF_8));
  }

  /** Returns "auto", "off" or HOST:PORT. */
  static String normalizeHttp(String text) throws UsageException {
    String value = text.strip().toLowerCase(Locale.ROOT);
    return value.equals(LocalHttp.AUTO) || value.equals(HttpOption.OFF)
        ? value
        : Addresses.hostPort(Setting.flag("--http", value), HttpOption.MASTER_PORT);
  }
}
