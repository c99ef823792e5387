package dev.ashlar.host.server;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.ConfigFile;
import dev.ashlar.cli.config.PathSyntax;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.config.ValueSyntax;
import dev.ashlar.cli.gateway.InsecureOption;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.host.config.DiskSyntax;
import dev.ashlar.monitor.HttpSettings;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.Exposure;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/**
 * Reads a server's settings from its flags or else from the --config file, whose keys are the flag
 * names. Records each effective value for --check-config.
 */
public final class ServerArguments {
  static final String CONFIG = "config";
  static final String CHECK_CONFIG = "check-config";
  static final String PID_FILE = "pid-file";
  static final String LOG = "log";
  public static final String REQUIRE_ENCRYPTION = "require-encryption";

  private final Invocation in;
  private final ConfigFile file;
  private final PathSyntax paths;
  private final Map<String, List<String>> effective = new LinkedHashMap<>();

  private ServerArguments(Invocation in, ConfigFile file) {
    this.in = in;
    this.file = file;
    paths = new PathSyntax(in.terminal()::variable);
  }

  /** Options that every server has. */
  static Options common() {
    return CommandOptions.add(
            new Options(),
            CommandOptions.value(
                CONFIG,
                "FILE",
                "file of KEY=VALUE lines, with these flags as keys; flags override it"),
            CommandOptions.flag(
                CHECK_CONFIG, "print the effective settings and exit without starting"),
            ClusterOptions.credentials(),
            InsecureOption.option(),
            CommandOptions.flag(REQUIRE_ENCRYPTION, "refuse a directory that is not on LUKS"))
        .addOptions(HttpOption.INSTANCE.options())
        .addOption(CommandOptions.value(PID_FILE, "FILE", "write the process id to this file"))
        .addOption(
            CommandOptions.value(
                LOG, "FILE", "log file, rotated to FILE.1 at 8 MiB (default: standard error)"));
  }

  /**
   * @param known all options of the command: the file may have no other key
   */
  public static ServerArguments of(Invocation in, Options known)
      throws UsageException, IOException {
    in.operands(0, 0, "no operand, only flags");
    String config = in.text(CONFIG);
    Set<String> keys =
        known.getOptions().stream()
            .map(Option::getLongOpt)
            .filter(k -> !k.equals(CONFIG) && !k.equals(CHECK_CONFIG))
            .collect(Collectors.toCollection(TreeSet::new));
    return new ServerArguments(
        in, config == null ? ConfigFile.NONE : ConfigFile.read(Path.of(config), keys));
  }

  /** The lines that are in force for a key: none if a flag overrides them. */
  private List<ConfigFile.Entry> lines(String key) {
    return in.has(key) ? List.of() : file.entries(key);
  }

  private List<Setting> items(String key, boolean list) throws UsageException {
    List<Setting> items = new ArrayList<>();
    String[] flags = in.line().getOptionValues(key);
    for (String flag : flags == null ? new String[0] : flags) {
      if (list || !flag.isBlank()) {
        items.add(Setting.flag("--" + key, list ? flag : flag.strip()));
      }
    }
    for (ConfigFile.Entry line : lines(key)) {
      items.addAll(ValueSyntax.parse(line, list, in.terminal()::variable));
    }
    return items;
  }

  /** A single value, null if it is not set or empty. */
  @Nullable Setting optional(String key) throws UsageException {
    Setting value = Setting.single(items(key, false));
    if (value != null) {
      show(key, value.text());
    }
    return value;
  }

  Setting required(String key) throws UsageException {
    Setting setting = optional(key);
    if (setting != null) {
      return setting;
    }
    if (!lines(key).isEmpty()) {
      throw new UsageException(lines(key).getLast().where() + " needs a value");
    }
    throw new UsageException(
        "--"
            + key
            + " is missing"
            + (file.name().isEmpty() ? "" : ", and " + file.name() + " does not set it either"));
  }

  /** The items of all lines for a key, separated by commas or spaces. */
  List<Setting> list(String key) throws UsageException {
    List<Setting> all = new ArrayList<>();
    for (Setting item : items(key, true)) {
      all.addAll(item.words());
    }
    return all;
  }

  /**
   * @param parser reports bad input with an IllegalArgumentException
   */
  <T> T value(String key, T defaultValue, Function<String, T> parser, Function<T, String> printer)
      throws UsageException {
    Setting setting = optional(key);
    T value = setting == null ? defaultValue : setting.parse(parser);
    show(key, printer.apply(value));
    return value;
  }

  String text(String key, String defaultValue) throws UsageException {
    return value(key, defaultValue, text -> text, text -> text);
  }

  /** A flag without a value; in the file true, yes, on or 1, or their opposites. */
  public boolean on(String key) throws UsageException {
    if (!lines(key).isEmpty() && optional(key) == null) {
      throw new UsageException(lines(key).getLast().where() + " must be true or false");
    }
    return value(key, in.has(key), ServerArguments::parseBoolean, String::valueOf);
  }

  private static boolean parseBoolean(String text) {
    return switch (text.toLowerCase(Locale.ROOT)) {
      case "true", "yes", "y", "on", "1" -> true;
      case "false", "no", "n", "off", "0" -> false;
      default -> throw new IllegalArgumentException("must be true or false, but is '" + text + "'");
    };
  }

  int integer(String key, int defaultValue, int min, int max) throws UsageException {
    Setting setting = optional(key);
    int value =
        setting == null
            ? defaultValue
            : Invocation.integer(setting.where(), setting.text(), min, max);
    show(key, Integer.toString(value));
    return value;
  }

  Duration duration(String key, Duration defaultValue) throws UsageException {
    return value(key, defaultValue, Durations::parse, Durations::exact);
  }

  Duration term(String key, Duration defaultValue) throws UsageException {
    return value(key, defaultValue, Durations::parseTerm, Durations::exactTerm);
  }

  long size(String key, long defaultValue) throws UsageException {
    return value(key, defaultValue, Sizes::parse, Sizes::exact);
  }

  /** A required HOST:PORT whose host can be resolved. */
  String ownAddress(String key, int defaultPort) throws UsageException {
    Setting setting = required(key);
    Addresses.resolve(setting, defaultPort);
    return show(key, Addresses.hostPort(setting, defaultPort));
  }

  @Nullable Path path(String key) throws UsageException {
    Setting setting = optional(key);
    return setting == null ? null : Path.of(show(key, paths.path(setting).toString()));
  }

  /** The credentials that the flag, the file or the environment names, in that order. */
  public @Nullable Credentials credentials(IdentityRole role) throws UsageException {
    String key = ClusterOptions.CREDENTIALS;
    Path directory;
    if (!lines(key).isEmpty()) {
      directory = paths.path(required(key)); // an empty line must not turn security off
    } else {
      directory = in.has(key) ? path(key) : CredentialsOption.given(in);
    }
    if (directory == null) {
      return null;
    }
    show(key, directory.toString());
    try {
      Credentials credentials = Credentials.load(directory);
      credentials.require(role);
      return credentials;
    } catch (AshlarException e) {
      throw new UsageException(e.getMessage(), e);
    }
  }

  /**
   * Keeps a server without credentials on loopback, unless it has --insecure. One that an earlier
   * release has started goes on listening beyond it, so that an upgrade does not stop it. That
   * exception ends with the first start that does not need it.
   *
   * @param hasRun whether a directory has been used before
   * @param keys the settings that hold its addresses, each with its default port
   */
  void requireProtection(
      List<Path> directories,
      Predicate<Path> hasRun,
      @Nullable Credentials credentials,
      @Nullable HttpSettings http,
      Map<String, Integer> keys)
      throws UsageException {
    Predicate<Path> isExempt = hasRun.and(directory -> !Exposure.isConfined(directory));
    if (!on(InsecureOption.NAME) && credentials == null) {
      try {
        requireLoopback(http, keys);
      } catch (UsageException e) {
        if (directories.stream().anyMatch(isExempt)) {
          return;
        }
        throw e;
      }
    }
    if (!checkOnly()) {
      // A disk that hangs must not delay the start.
      directories.forEach(
          directory -> new WorkerThread("confine").start(() -> confine(directory, isExempt)));
    }
  }

  private static void confine(Path directory, Predicate<Path> isExempt) {
    try {
      if (isExempt.test(directory)) {
        Exposure.confine(directory);
      }
    } catch (IOException e) {
      // The server reports a directory that it cannot write, and the next start tries again.
    }
  }

  private void requireLoopback(@Nullable HttpSettings http, Map<String, Integer> keys)
      throws UsageException {
    String remedy = "give it --credentials (see docs/operate/BY-HAND.md)";
    for (Map.Entry<String, Integer> key : new TreeMap<>(keys).entrySet()) {
      InsecureOption.requireLoopback(
          key.getKey(),
          Addresses.resolve(items(key.getKey(), false).getFirst(), key.getValue()),
          remedy);
    }
    if (http != null) {
      InsecureOption.requireLoopback(HttpOption.NAME, http.address(), remedy);
    }
  }

  /** A master's required data directory. */
  Path directory(String key) throws UsageException {
    Path directory = paths.path(required(key));
    show(key, directory.toString());
    return directory;
  }

  List<DiskDir> disks(String key) throws UsageException {
    List<DiskDir> disks = new DiskSyntax(paths.environment()).disks(items(key, true));
    show(key, disks.stream().map(DiskSyntax::item).toList());
    return disks;
  }

  /** An error about settings that do not fit together. */
  UsageException invalid(IllegalArgumentException cause) {
    return new UsageException(
        (file.name().isEmpty() ? "" : file.name() + ": ") + cause.getMessage(), cause);
  }

  /** Records the effective value of a key, and returns it. */
  String show(String key, String value) {
    show(key, List.of(value));
    return value;
  }

  void show(String key, List<String> values) {
    effective.put(key, values);
  }

  boolean checkOnly() {
    return in.has(CHECK_CONFIG);
  }

  /** Prints everything read so far, as a configuration file. */
  void printEffective() {
    effective.forEach((key, values) ->
        values.forEach(v -> in.terminal().out().println(key + "=" + ValueSyntax.quote(v))));
  }

  /** For a server that is known to the cluster as {@code ownAddress}. Null if HTTP is off. */
  @Nullable HttpSettings http(int defaultPort, String ownAddress) throws UsageException {
    List<Setting> names = list(HttpOption.NAMES);
    show(HttpOption.NAMES, names.stream().map(Setting::text).toList());
    Setting address = optional(HttpOption.NAME);
    show(HttpOption.NAME, List.of(address == null ? HttpOption.OFF : address.text()));
    return HttpOption.parse(address, defaultPort, names, HttpOption.host(ownAddress));
  }
}
