package dev.ashlar.host.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.TextTable;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** {@code ashlar security}: manages the cluster CA and credentials. */
public final class SecurityCommand extends CompoundCommand {
  private static final int MAX_DAYS = 36_500;

  public SecurityCommand() {
    super(
        "security",
        "manage the cluster CA and TLS credentials",
        """
        Keep the CA private. Servers from 'ashlar init' and 'join' have it in /etc/ashlar/ca; others need none.
        A client without --uid is a trusted host that may act as any user. See docs/operate/SECURITY.md.
        """,
        "ashlar security init ca",
        "ashlar security issue ca --role master --name m1 --host m1.example.com --out m1",
        "ashlar security issue ca --role client --name alice --uid 1000 --gid 1000 --path /home/alice --out alice",
        "ashlar security renew ca m1 alice",
        "ashlar security show alice",
        "ashlar security list",
        "ashlar security revoke alice",
        "ashlar security revoked",
        "ashlar security rotate-keys");
  }

  @Override
  public List<Action> subcommands() {
    Option days =
        CommandOptions.value(
            "days",
            "N",
            "days of validity (default 365, or 7300 for a CA; a renewal keeps the previous length)");
    return List.of(
        Action.of(
            "init CA",
            "create a certificate authority in the directory CA",
            SecurityCommand::init,
            days),
        Action.of(
            "issue CA",
            "write a key and a certificate for --credentials; needs --role, --name and --out",
            SecurityCommand::issue,
            new ChoiceOption(
                "role",
                "ROLE",
                "master, chunk-server, admin, client or replication",
                Stream.of(IdentityRole.values()).map(IdentityRole::label).toList()),
            CommandOptions.value(
                "name", "NAME", "identifies the holder in logs and for revocation"),
            CommandOptions.value("out", "DIR", "directory for the credentials"),
            CommandOptions.repeated(
                "host",
                "HOST,...",
                "names or addresses that browsers and NBD clients connect to; may be repeated"),
            CommandOptions.value("uid", "N", "client: act as this user"),
            CommandOptions.value("gid", "N", "client: the user's group"),
            CommandOptions.value("groups", "N,...", "client: the user's supplementary groups"),
            CommandOptions.value("path", "PATH", "client: limit to this directory tree"),
            CommandOptions.value(
                "volume",
                "NAME",
                "client: limit to this volume and its snapshots, or with 'PREFIX*' to all such volumes"),
            CommandOptions.flag("read-only", "client: refuse all changes"),
            days),
        Action.of(
            "renew CA DIR...",
            "replace key and certificate; running processes reload them, and revoked ones stay revoked",
            SecurityCommand::renew,
            days),
        Action.of(
            "show [DIR]",
            "describe credentials or a CA; exit with 1 if they have expired",
            SecurityCommand::show),
        Action.of(
            "list",
            "list the credentials that the cluster has seen or revoked",
            SecurityCommand::list,
            CommandOptions.flag("json", "print a JSON array")),
        Action.of(
            "revoke NAME",
            "disconnect and refuse all certificates issued for NAME so far",
            SecurityCommand::revoke,
            CommandOptions.flag("yes", "also revoke a name that the cluster has never seen")),
        Action.of(
            "revoked",
            "list the revoked names",
            SecurityCommand::listRevoked,
            CommandOptions.flag("json", "print a JSON array")),
        Action.of(
            "rotate-keys",
            "replace the token signing keys; writes in progress may fail",
            SecurityCommand::rotateKeys));
  }

  private static void init(Invocation in) throws UsageException, IOException {
    Path directory = directory(in.operands().getFirst());
    CertificateAuthority ca =
        CertificateAuthority.create(
            directory, validity(in, CertificateAuthority.DEFAULT_CA_VALIDITY));
    print(in, "Created a CA in " + directory + ", valid until " + ca.expires() + ".");
    print(in, "Keep it private and back it up: its key can issue any credentials.");
  }

  private static void issue(Invocation in) throws UsageException, IOException {
    Path ca = directory(in.operands().getFirst());
    Path out = directory(required(in, "out"));
    Credentials earlier = earlier(out);
    List<String> hosts =
        in.has("host")
            ? List.of(String.join(",", in.line().getOptionValues("host")).split("\\s*,\\s*", -1))
            : earlier == null ? List.of() : CertificateAuthority.hosts(earlier);
    try {
      PeerIdentity holder = holder(in, earlier == null ? null : earlier.identity());
      Duration validity = validity(in, CertificateAuthority.DEFAULT_VALIDITY);
      CertificateAuthority issuer = CertificateAuthority.open(ca);
      report(
          in,
          "Issued",
          issuer.issue(
              holder, hosts, earlier == null ? validity : validity(in, issuer.term(earlier)), out));
    } catch (IllegalArgumentException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
  }

  /** The credentials that new ones would replace, and whose settings they keep. */
  private static @Nullable Credentials earlier(Path out) {
    try {
      return Credentials.load(out);
    } catch (IOException none) {
      return null;
    }
  }

  private static PeerIdentity holder(Invocation in, @Nullable PeerIdentity earlier)
      throws UsageException {
    IdentityRole role = IdentityRole.parse(required(in, "role"));
    PeerIdentity holder = PeerIdentity.of(required(in, "name"), role);
    if (earlier != null && earlier.role() == role && earlier.name().equals(holder.name())) {
      holder = earlier;
    }
    String path = in.text("path");
    holder =
        holder
            .withPath(path == null ? holder.path() : path.replaceFirst("(?<=.)/+\\z", ""))
            .withVolume(in.has("volume") ? volume(in) : holder.volume())
            .withReadOnly(in.has("read-only") || holder.readOnly());
    if (in.has("uid") != in.has("gid")) {
      throw new UsageException("--uid and --gid must be given together");
    }
    return (in.has("uid") ? holder.withUser(id(in, "uid"), id(in, "gid")) : holder)
        .withGroups(in.has("groups") ? groups(in) : holder.groups());
  }

  private static List<Integer> groups(Invocation in) throws UsageException {
    try {
      return Arrays.stream(in.text("groups", "").split(",", -1))
          .map(Integer::parseUnsignedInt)
          .distinct()
          .toList();
    } catch (NumberFormatException e) {
      throw new UsageException(
          "--groups needs numeric group ids with commas between them, such as 27,100");
    }
  }

  private static int id(Invocation in, String option) throws UsageException {
    return in.integer(option, 0, 0, Integer.MAX_VALUE);
  }

  private static String volume(Invocation in) throws UsageException {
    String name = in.text("volume", "");
    try {
      if (VolumeRef.parse(VolumeFiles.prefixOf(name)).isSnapshot()) {
        throw new UsageException("--volume takes the name of a volume, not of a snapshot");
      }
    } catch (AshlarException e) {
      throw new UsageException("--volume: " + e.getMessage(), e);
    }
    return name;
  }

  private static void renew(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands();
    var _ = validity(in, CertificateAuthority.DEFAULT_VALIDITY); // a usage error comes first
    CertificateAuthority ca = CertificateAuthority.open(directory(operands.getFirst()));
    for (String operand : operands.subList(1, operands.size())) {
      Path directory = directory(operand);
      report(
          in, "Renewed", ca.renew(directory, validity(in, ca.term(Credentials.load(directory)))));
    }
  }

  private static void show(Invocation in) throws UsageException, IOException {
    Path directory =
        in.operands().isEmpty()
            ? CredentialsOption.directory(in)
            : directory(in.operands().getFirst());
    if (directory == null) {
      throw new UsageException("Missing operand: expected show DIR");
    }
    if (!Files.exists(directory.resolve(CertificateAuthority.KEY_FILE))) {
      show(in, Credentials.load(directory));
      return;
    }
    CertificateAuthority ca = CertificateAuthority.open(directory);
    field(in, "CA", ca.certificate().getSubjectX500Principal());
    field(in, "Expires", ca.expires());
    if (Instant.now().isAfter(ca.expires())) {
      throw new FailedException("The CA has expired: create a new one");
    }
  }

  private static void show(Invocation in, Credentials credentials) throws IOException {
    PeerIdentity identity = credentials.identity();
    field(in, "Name", identity.name());
    field(in, "Role", identity.role().label());
    if (identity.role() == IdentityRole.CLIENT) {
      field(
          in,
          "User",
          identity.uid() == null ? "any (trusted host)" : identity.uid() + ":" + identity.gid());
      field(in, "Path", identity.path());
      field(in, "Volume", identity.volume());
      field(in, "Access", identity.readOnly() ? "read-only" : "read-write");
    }
    field(in, "Hosts", String.join(", ", CertificateAuthority.hosts(credentials)));
    field(in, "CA", credentials.certificate().getIssuerX500Principal());
    field(in, "Serial", identity.serial().toString(16));
    field(in, "Issued", identity.issued());
    field(in, "Renewed", identity.renewed().equals(identity.issued()) ? null : identity.renewed());
    field(in, "Expires", identity.expires());
    credentials.checkValidity();
  }

  private static void revoke(Invocation in) throws UsageException, IOException {
    String name = in.operands().getFirst();
    try {
      PeerIdentity.checkName(name);
    } catch (IllegalArgumentException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
    try (Connection connection = Connection.open(in)) {
      ClusterAdmin admin = connection.fs().admin();
      if (!in.has("yes") && connection.fs().credentials() != null && isUnknown(admin, name)) {
        confirmUnknown(in, name);
      }
      Instant until = Instant.ofEpochMilli(admin.revoke(name).issuedUntilMs());
      describeRevocation(name, until).forEach(line -> print(in, line));
    }
  }

  public static List<String> describeRevocation(String name, Instant until) {
    return List.of(
        "Revoked all certificates issued for '" + name + "' until " + until + ".",
        "They stay revoked if they are renewed. To use the name again, issue new credentials.");
  }

  private static boolean isUnknown(ClusterAdmin admin, String name) throws AshlarException {
    return Calls.orElse(() -> !listed(admin).containsKey(name), false, ErrorCode.PERMISSION);
  }

  /** A mistyped name would leave the intended credentials valid. */
  private static void confirmUnknown(Invocation in, String name) throws IOException {
    String doubt = "The cluster has never seen credentials named '" + name + "'";
    if (!Confirmation.isPossible(in.terminal())
        || !Confirmation.ask(in.terminal(), doubt + ". Revoke the name?")) {
      throw new FailedException(
          doubt
              + ", so nothing was revoked: check the name with 'ashlar security list', or add --yes");
    }
  }

  /** The fields that only a request shows are empty for a name that is only revoked. */
  private record Listed(
      String name, String role, String state, String expires, String lastSeen, String limits) {}

  private static Map<String, Listed> listed(ClusterAdmin admin) throws AshlarException {
    Map<String, Long> revokedMs = new TreeMap<>();
    Map<String, Listed> all = new TreeMap<>();
    for (SecurityReply.Revocation entry : admin.revocations()) {
      revokedMs.put(entry.name(), entry.issuedUntilMs());
      all.put(entry.name(), new Listed(entry.name(), "", "revoked", "", "", ""));
    }
    for (SecurityReply.SeenCredential seen : admin.seenCredentials()) {
      String state =
          seen.issuedMs() <= revokedMs.getOrDefault(seen.name(), Long.MIN_VALUE)
              ? "revoked"
              : seen.expiresMs() < System.currentTimeMillis() ? "expired" : "valid";
      all.put(
          seen.name(),
          new Listed(
              seen.name(),
              seen.role(),
              state,
              time(seen.expiresMs()),
              time(seen.seenMs()),
              seen.limits()));
    }
    return all;
  }

  private static String time(long ms) {
    return Instant.ofEpochSecond(ms / 1_000).toString();
  }

  private static void list(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      List<Listed> all = List.copyOf(listed(connection.fs().admin()).values());
      if (in.has("json")) {
        Json.printPretty(all, in.terminal().out());
      } else {
        TextTable.print(
            in.terminal().out(),
            List.of("NAME", "ROLE", "STATE", "EXPIRES", "LAST SEEN", "LIMITS"),
            all.stream()
                .map(c -> List.of(c.name, c.role, c.state, c.expires, c.lastSeen, c.limits))
                .toList());
      }
    }
  }

  private static void rotateKeys(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      connection.fs().admin().rotateKeys();
      print(
          in,
          "Replaced the token signing keys. Chunk servers refuse older tokens from their next heartbeat on.");
    }
  }

  private record Revoked(String name, String issuedUntil) {}

  private static void listRevoked(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      List<Revoked> all =
          connection.fs().admin().revocations().stream()
              .map(entry ->
                  new Revoked(entry.name(), Instant.ofEpochMilli(entry.issuedUntilMs()).toString()))
              .toList();
      if (in.has("json")) {
        Json.printPretty(all, in.terminal().out());
      } else {
        all.forEach(
            entry -> print(in, "%-24s issued until %s".formatted(entry.name, entry.issuedUntil)));
      }
    }
  }

  private static String required(Invocation in, String option) throws UsageException {
    String text = in.text(option);
    if (text == null) {
      throw new UsageException("--" + option + " is missing");
    }
    return text;
  }

  private static Path directory(String text) throws UsageException {
    if (text.isEmpty()) {
      throw new UsageException("The name of a directory must not be empty");
    }
    return Path.of(text);
  }

  private static Duration validity(Invocation in, Duration defaultValue) throws UsageException {
    return Duration.ofDays(in.integer("days", (int) defaultValue.toDays(), 1, MAX_DAYS));
  }

  private static void report(Invocation in, String verb, Credentials credentials) {
    PeerIdentity identity = credentials.identity();
    print(
        in,
        "%s the credentials of %s in %s, valid until %s."
            .formatted(verb, identity, credentials.directory(), identity.expires()));
  }

  private static void field(Invocation in, String label, @Nullable Object value) {
    if (value != null) {
      print(in, "%-9s%s".formatted(label + ":", value));
    }
  }

  private static void print(Invocation in, String line) {
    in.terminal().out().println(Terminal.harmless(line));
  }
}
