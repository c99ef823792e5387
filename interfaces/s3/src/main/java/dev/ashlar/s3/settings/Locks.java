package dev.ashlar.s3.settings;

import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.RequestedVersion;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Object lock: the settings of buckets, and the retention and legal hold of versions. */
public record Locks(Storage storage) {
  private static final String MODE = "x-amz-object-lock-mode";
  private static final String UNTIL = "x-amz-object-lock-retain-until-date";
  private static final String LEGAL_HOLD = "x-amz-object-lock-legal-hold";
  private static final int MAX_YEARS = 100;

  public void getConfiguration(Call call) throws IOException {
    DefaultRetention retention = storage.settings(call.request().bucket()).lock();
    if (retention == null) {
      throw S3Error.NO_SUCH_LOCK_CONFIGURATION.because("The bucket has no object lock");
    }
    XmlWriter xml = new XmlWriter("ObjectLockConfiguration").add("ObjectLockEnabled", "Enabled");
    if (retention.mode() != Mode.NONE) {
      xml.start("Rule")
          .start("DefaultRetention")
          .add("Mode", retention.mode())
          .add("Days", retention.days() == 0 ? null : retention.days())
          .add("Years", retention.years() == 0 ? null : retention.years());
    }
    call.response().send(xml);
  }

  public void putConfiguration(Call call) throws IOException {
    XmlElement document = call.document("ObjectLockConfiguration", Call.SMALL_DOCUMENT_BYTES);
    if (!document.required("ObjectLockEnabled").equals("Enabled")) {
      throw S3Error.MALFORMED_XML.because(
          "ObjectLockEnabled must be Enabled: object lock cannot be turned off");
    }
    List<XmlElement> rules = document.all("Rule");
    DefaultRetention retention =
        rules.isEmpty() ? DefaultRetention.NONE : parseRule(rules.getFirst());
    long bucket = storage.bucket(call.request().bucket());
    requireAllowed(call, retention.mode(), retention.termMs());
    Versioning.configure(
        () -> storage.versions(call).setBucketLock(bucket, retention, call.access().isLimited()));
    call.response().send(200);
  }

  private static DefaultRetention parseRule(XmlElement rule) throws S3Exception {
    var _ = rule.required("DefaultRetention");
    XmlElement retention = rule.all("DefaultRetention").getFirst();
    Mode mode = mode(retention.required("Mode"), S3Error.MALFORMED_XML);
    String days = retention.optional("Days");
    if ((days == null) == (retention.optional("Years") == null)) {
      throw S3Error.MALFORMED_XML.because("DefaultRetention needs either Days or Years");
    }
    String text = (days == null ? retention.required("Years") : days).strip();
    int period = text.matches("\\d{1,9}") ? Integer.parseInt(text) : 0;
    if (period < 1 || period > MAX_YEARS * (days == null ? 1 : 365)) {
      throw S3Error.INVALID_RETENTION_PERIOD.because(
          "The default retention must be 1 day to " + MAX_YEARS + " years");
    }
    return new DefaultRetention(mode, days == null ? 0 : period, days == null ? period : 0);
  }

  public void getRetention(Call call) throws IOException {
    ObjectLock lock = find(call).lock();
    if (lock.mode() == Mode.NONE) {
      throw S3Error.NO_SUCH_RETENTION.because("The version has no retention");
    }
    call.response()
        .send(
            new XmlWriter("Retention")
                .add("Mode", lock.mode())
                .addTime("RetainUntilDate", Instant.ofEpochMilli(lock.untilMs())));
  }

  public void putRetention(Call call) throws IOException {
    XmlElement document = call.document("Retention", Call.SMALL_DOCUMENT_BYTES);
    StoredObject object = find(call);
    long inode = object.attr().inode();
    ObjectLock lock =
        retention(
            document.optional("Mode"), document.optional("RetainUntilDate"), S3Error.MALFORMED_XML);
    // GetObjectRetention shows whole seconds, and that date must not count as an earlier one.
    long presentMs = object.lock().untilMs();
    long untilMs =
        lock.untilMs() / 1_000 == presentMs / 1_000
            ? Math.max(lock.untilMs(), presentMs)
            : lock.untilMs();
    requireAllowed(call, lock.mode(), untilMs - storage.clock().millis());
    change(
        call,
        inode,
        () -> storage.versions(call).setRetention(inode, lock.mode(), untilMs, bypasses(call)));
  }

  public void getLegalHold(Call call) throws IOException {
    call.response()
        .send(
            new XmlWriter("LegalHold").add("Status", find(call).lock().legalHold() ? "ON" : "OFF"));
  }

  public void putLegalHold(Call call) throws IOException {
    XmlElement document = call.document("LegalHold", Call.SMALL_DOCUMENT_BYTES);
    long inode = find(call).attr().inode();
    boolean on = isOn(document.required("Status"), S3Error.MALFORMED_XML);
    if (!on) {
      call.access().requireDelete();
    }
    change(call, inode, () -> storage.versions(call).setLegalHold(inode, on));
  }

  private static void change(Call call, long inode, Calls.Action<AshlarException> change)
      throws IOException {
    try {
      change.run();
    } catch (AshlarException e) {
      explainIgnoredBypass(call, e);
      if (e.code() == ErrorCode.CONFLICT) {
        throw S3Error.INVALID_REQUEST.because(String.valueOf(e.getMessage()), e);
      }
      throw e.isMissing(inode) ? StoredObject.missing() : e;
    }
    call.response().send(200);
  }

  private StoredObject find(Call call) throws IOException {
    Request request = call.request();
    ObjectReply.ResolvedObject resolved =
        storage.resolve(
            request.bucket(),
            request.key(),
            RequestedVersion.id(request),
            List.of(ObjectLock.XATTR));
    requireEnabled(resolved);
    if (call.request().method().equals("PUT")) { // the masters allow it, because the job needs it
      SideRoles.of(storage.fs(), resolved.found().bucket()).requireNoCopy();
    }
    return RequestedVersion.require(call, resolved.found());
  }

  private static void requireEnabled(ObjectReply.ResolvedObject resolved) throws S3Exception {
    if (resolved.settings().lock() == null) {
      throw S3Error.INVALID_REQUEST.because("The bucket has no object lock: enable that first");
    }
  }

  public static boolean bypasses(Call call) {
    return call.access().limits().bypassesGovernance() && asksToBypass(call);
  }

  private static boolean asksToBypass(Call call) {
    return "true".equalsIgnoreCase(call.request().header("x-amz-bypass-governance-retention"));
  }

  /** The masters never see a bypass that the key may not ask for, so their advice would mislead. */
  public static void explainIgnoredBypass(Call call, AshlarException refusal) throws S3Exception {
    if (refusal.reason() == ErrorReason.OBJECT_LOCKED && asksToBypass(call) && !bypasses(call)) {
      throw S3Error.ACCESS_DENIED.because(
          "The version is locked, and this key lacks the right to bypass governance mode. Only a key that was created with --bypass-governance has it, and it lifts neither compliance mode nor a legal hold",
          refusal);
    }
  }

  /** The lock that the headers of a request want for a new object, if its bucket allows it. */
  public ObjectLock requested(Call call, ObjectReply.ResolvedObject target) throws IOException {
    Request request = call.request();
    ObjectLock retention =
        retention(request.header(MODE), request.header(UNTIL), S3Error.INVALID_ARGUMENT);
    boolean held = isOn(request.headers().get(LEGAL_HOLD, "OFF"), S3Error.INVALID_ARGUMENT);
    if (retention.mode() != Mode.NONE || held) {
      requireEnabled(target);
    }
    if (retention.mode() == Mode.COMPLIANCE
        && retention.untilMs() - storage.clock().millis() > target.maxComplianceMs()) {
      throw S3Error.INVALID_REQUEST.because(
          "A retention in compliance mode can last "
              + Duration.ofMillis(target.maxComplianceMs()).toDays()
              + " days at most: choose an earlier date, or raise --max-lock on all masters");
    }
    return allowed(call, new ObjectLock(retention.mode(), retention.untilMs(), held));
  }

  /** Some clients repeat the lock of an upload with its parts, but no part can change it. */
  public void requireLockOf(ObjectLock has, Request request) throws S3Exception {
    ObjectLock retention =
        retention(request.header(MODE), request.header(UNTIL), S3Error.INVALID_ARGUMENT);
    boolean held = isOn(request.headers().get(LEGAL_HOLD, "OFF"), S3Error.INVALID_ARGUMENT);
    if ((held && !has.legalHold())
        || (retention.mode() != Mode.NONE
            && (retention.mode() != has.mode() || retention.untilMs() > has.untilMs()))) {
      throw S3Error.unsupported("Locking an upload after CreateMultipartUpload");
    }
  }

  /** Returns a lock, unless the key of a request may not set it. */
  public ObjectLock allowed(Call call, ObjectLock lock) throws AshlarException {
    requireAllowed(call, lock.mode(), lock.untilMs() - storage.clock().millis());
    return lock;
  }

  /** Applies --max-limited-lock. The masters apply --max-lock to all keys themselves. */
  private void requireAllowed(Call call, Mode mode, long termMs) throws AshlarException {
    if (mode == Mode.COMPLIANCE && call.access().isLimited()) {
      try {
        storage.versions().checkLimitedTerm(termMs);
      } catch (AshlarException e) {
        throw e.code() == ErrorCode.INVALID
            ? new AshlarException(
                ErrorCode.INVALID,
                "The key '"
                    + call.access().key().name()
                    + "' is limited by --bucket or --prefix. "
                    + e.getMessage(),
                e)
            : e;
      }
    }
  }

  public static void describe(ObjectLock lock, HttpHeaders headers) {
    if (lock.mode() != Mode.NONE) {
      headers.set(MODE, lock.mode()).set(UNTIL, Instant.ofEpochMilli(lock.untilMs()).toString());
    }
    if (lock.legalHold()) {
      headers.set(LEGAL_HOLD, "ON");
    }
  }

  private ObjectLock retention(@Nullable String mode, @Nullable String until, S3Error malformed)
      throws S3Exception {
    if (mode == null && until == null) {
      return ObjectLock.NONE;
    }
    if (mode == null || until == null) {
      throw malformed.because("A retention needs both a mode and a date");
    }
    Mode parsed = mode(mode, malformed);
    try {
      Instant date = Instant.parse(until.strip());
      if (!date.isAfter(storage.clock().instant())
          || date.isAfter(Instant.ofEpochMilli(ObjectLock.MAX_UNTIL_MS))) {
        throw S3Error.INVALID_ARGUMENT.because(
            "The date of a retention must be in the future, and before the year 10000");
      }
      return new ObjectLock(parsed, date.toEpochMilli(), false);
    } catch (DateTimeParseException e) {
      throw malformed.because("The date of a retention must have the form 2030-01-31T12:00:00Z", e);
    }
  }

  private static Mode mode(String text, S3Error malformed) throws S3Exception {
    if (!text.equals("GOVERNANCE") && !text.equals("COMPLIANCE")) {
      throw malformed.because("The mode of a retention must be GOVERNANCE or COMPLIANCE");
    }
    return Mode.valueOf(text);
  }

  private static boolean isOn(String text, S3Error malformed) throws S3Exception {
    if (!text.equals("ON") && !text.equals("OFF")) {
      throw malformed.because("The status of a legal hold must be ON or OFF");
    }
    return text.equals("ON");
  }
}
