package dev.ashlar.protocol.access;

import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs administrative actions and denials, one escaped line each. Each identity has a quota of
 * lines per minute, so that a noisy one can neither fill the log nor hide another. Thread-safe.
 */
public final class AuditLog {
  private static final Logger LOG = LoggerFactory.getLogger(AuditLog.class);
  private static final long PERIOD_NS = TimeUnit.MINUTES.toNanos(1);
  private static final int DENIALS_PER_PERIOD = 30;
  private static final int ACTIONS_PER_PERIOD = 600;
  private static final int MAX_QUOTAS = 4_096;
  private static final int MAX_TEXT = 1_000;

  private static final class Quota {
    long sinceNs;
    long lines;
  }

  private final LongSupplier clockNs;
  private final Consumer<String> actions;
  private final Consumer<String> denials;
  private final LinkedHashMap<String, Quota> quotas = new LinkedHashMap<>();

  public AuditLog(LongSupplier clockNs) {
    this(clockNs, LOG::info, LOG::warn);
  }

  AuditLog(LongSupplier clockNs, Consumer<String> actions, Consumer<String> denials) {
    this.clockNs = clockNs;
    this.actions = actions;
    this.denials = denials;
  }

  public void action(PeerIdentity peer, String address, String text) {
    action(peer.toString(), address, text);
  }

  /** For any actor, such as an S3 key. Each has its own quota. */
  public void action(String actor, String address, String text) {
    write(actions, ACTIONS_PER_PERIOD, "Audit: " + escape(actor), address, text);
  }

  public void denial(PeerIdentity peer, String address, String text) {
    denial(peer.toString(), address, text);
  }

  public void denial(String actor, String address, String text) {
    write(denials, DENIALS_PER_PERIOD, "Audit: denied " + escape(actor), address, text);
  }

  /** Logs the refusal of a request, if it has an identity. */
  public void denial(RpcRequest request, String reason) {
    PeerIdentity peer = request.identity();
    if (peer != null) {
      denial(peer, request.peer(), RoleTable.operationName(request.message()) + ": " + reason);
    }
  }

  private synchronized void write(
      Consumer<String> sink, int limit, String subject, String address, String text) {
    Quota quota = quotas.computeIfAbsent(subject, _ -> new Quota());
    if (quotas.size() > MAX_QUOTAS) {
      quotas.pollFirstEntry();
    }
    long now = clockNs.getAsLong();
    if (quota.lines == 0 || now - quota.sinceNs >= PERIOD_NS) {
      if (quota.lines > limit) {
        sink.accept(subject + ": " + (quota.lines - limit) + " lines were suppressed");
      }
      quota.sinceNs = now;
      quota.lines = 0;
    }
    if (++quota.lines <= limit) {
      sink.accept(subject + " at " + escape(address + ": " + text));
    } else if (quota.lines == limit + 1L) {
      sink.accept(subject + ": suppressing further lines for up to a minute");
    }
  }

  private static String escape(String text) {
    StringBuilder line = new StringBuilder();
    text.codePoints()
        .limit(MAX_TEXT)
        .forEach(c -> {
          switch (Character.getType(c)) {
            case Character.CONTROL,
                Character.FORMAT,
                Character.LINE_SEPARATOR,
                Character.PARAGRAPH_SEPARATOR ->
                line.append("\\x{").append(Integer.toHexString(c)).append('}');
            default -> line.append(c == '\\' ? "\\" : "").appendCodePoint(c);
          }
        });
    return text.codePointCount(0, text.length()) > MAX_TEXT ? line + "..." : line.toString();
  }
}
