package dev.ashlar.master.leader;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.message.SecurityReply.SeenCredential;
import dev.ashlar.protocol.security.PeerIdentity;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Remembers the credentials that have sent a request to a leader. The names that were not seen for
 * the longest time give way to new ones. Thread-safe; only the duty thread may call {@link #run}.
 */
public final class CredentialRegister {
  static final int MAX_NAMES = 4_096;
  private static final int MAX_PER_COMMAND = 100;
  private static final int MAX_LIMITS_LENGTH = 200;
  private static final long REFRESH_MS = Duration.ofDays(1).toMillis();

  private final Metadata metadata;

  /** Those of this term. */
  private final Map<String, SeenCredential> seen = new ConcurrentHashMap<>();

  private final Map<String, SeenCredential> unsaved = new ConcurrentHashMap<>();
  private CompletableFuture<?> proposal = CompletableFuture.completedFuture(null);

  CredentialRegister(Metadata metadata) {
    this.metadata = metadata;
  }

  /** Notes the sender of a request. */
  public void note(PeerIdentity peer) {
    long nowMs = metadata.world().wallMs();
    long issuedMs = peer.issued().toEpochMilli();
    SeenCredential known = seen.get(peer.name());
    if ((known == null
            || isOlder(known, issuedMs, peer.expires().toEpochMilli())
            || nowMs - known.seenMs() > REFRESH_MS)
        && unsaved.size() < MAX_NAMES) {
      if (seen.size() >= MAX_NAMES) {
        seen.clear();
      }
      var entry =
          new SeenCredential(
              peer.name(),
              peer.role().label(),
              limits(peer),
              issuedMs,
              peer.expires().toEpochMilli(),
              nowMs);
      unsaved.put(peer.name(), seen.merge(peer.name(), entry, CredentialRegister::newest));
    }
  }

  /** A name can have several certificates in use. The list shows the one that was issued last. */
  private static SeenCredential newest(SeenCredential known, SeenCredential now) {
    SeenCredential c = isOlder(now, known.issuedMs(), known.expiresMs()) ? known : now;
    return new SeenCredential(
        c.name(), c.role(), c.limits(), c.issuedMs(), c.expiresMs(), now.seenMs());
  }

  /** A renewal keeps the time of issue, so the later expiry identifies it. */
  private static boolean isOlder(SeenCredential entry, long issuedMs, long expiresMs) {
    return entry.issuedMs() == issuedMs
        ? entry.expiresMs() < expiresMs
        : entry.issuedMs() < issuedMs;
  }

  private static String limits(PeerIdentity peer) {
    String options =
        (peer.readOnly() ? " --read-only" : "")
            + (peer.uid() == null ? "" : " --uid " + peer.uid())
            + (peer.volume() == null ? "" : " --volume " + ShellWords.quote(peer.volume()))
            + (peer.path() == null ? "" : " --path " + ShellWords.quote(peer.path()));
    return SafeText.of(options.strip(), MAX_LIMITS_LENGTH);
  }

  private Map<String, SeenCredential> stored() {
    Map<String, SeenCredential> all = new TreeMap<>();
    metadata
        .read(t -> t.rows(SeenCredential.class, Table.SEEN_CREDENTIALS.key()))
        .forEach(entry -> all.put(entry.name(), entry));
    return all;
  }

  public SecurityReply.SeenCredentials list() {
    Map<String, SeenCredential> all = stored();
    seen.forEach((name, entry) -> all.merge(name, entry, CredentialRegister::newest));
    return new SecurityReply.SeenCredentials(List.copyOf(all.values()));
  }

  /** Stores some of the noted credentials. Only one command is under way, so the bound holds. */
  void run() {
    if (unsaved.isEmpty() || !proposal.isDone() || !metadata.storeFull().isEmpty()) {
      return;
    }
    List<SeenCredential> batch = unsaved.values().stream().limit(MAX_PER_COMMAND).toList();
    Map<String, SeenCredential> others = stored();
    List<SeenCredential> merged =
        batch.stream()
            .map(entry -> newest(others.getOrDefault(entry.name(), entry), entry))
            .toList();
    batch.forEach(entry -> others.remove(entry.name()));
    List<String> dropped =
        others.values().stream()
            .sorted(Comparator.comparingLong(SeenCredential::seenMs))
            .limit(Math.max(0, others.size() + batch.size() - MAX_NAMES))
            .map(SeenCredential::name)
            .toList();
    proposal =
        metadata
            .propose(new AccessCommand.NoteCredentials(merged, dropped))
            .thenRun(() -> batch.forEach(entry -> unsaved.remove(entry.name(), entry)));
  }
}
