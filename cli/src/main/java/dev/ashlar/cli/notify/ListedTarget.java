package dev.ashlar.cli.notify;

import dev.ashlar.cli.Durations;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.notify.DeliveryFailure;
import dev.ashlar.protocol.internal.notify.NotifyTarget;
import dev.ashlar.protocol.internal.notify.TargetOptions;
import dev.ashlar.protocol.message.AlertReply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One target of health notifications in {@code ashlar notify list}. The components are the JSON
 * fields.
 *
 * @param kind how the target is notified, such as by webhook
 * @param waiting the changes of health that it has not received yet
 * @param lastDelivery the time of the last successful delivery; null if there was none
 * @param failures the failed deliveries since the last successful one, without tests
 * @param error the error of the last of those deliveries
 * @param format the format of a webhook's body; null for other kinds
 * @param hasToken whether a secret is sent in a header
 * @param from the sender of mail; null if none is set
 * @param everySeconds the interval of a ping; null for other kinds
 * @param lastFailure the last failed delivery or test; null if none is recorded
 */
public record ListedTarget(
    long id,
    String kind,
    String address,
    int waiting,
    @Nullable String lastDelivery,
    int failures,
    String error,
    @Nullable String format,
    boolean hasToken,
    @Nullable String from,
    @Nullable Long everySeconds,
    @Nullable LastFailure lastFailure) {

  /**
   * The JSON form of a {@link DeliveryFailure}.
   *
   * @param host the host that made the attempt
   * @param test whether {@code ashlar notify test} asked for the attempt
   * @param overcome whether a later delivery, or a later test from every host, has succeeded
   */
  public record LastFailure(
      String time, String host, boolean test, String error, boolean overcome) {}

  public static ListedTarget of(AlertReply.TargetStatus status, List<DeliveryFailure> failures) {
    NotifyTarget target = status.target();
    TargetOptions settings = target.settings();
    return new ListedTarget(
        target.id(),
        target.kind().label(),
        target.address(),
        status.waiting(),
        status.deliveredMs() == 0 ? null : time(status.deliveredMs()),
        status.failures(),
        status.error(),
        target.kind() == NotifyTarget.Kind.WEBHOOK ? settings.format().label() : null,
        !settings.token().isEmpty(),
        settings.from().isEmpty() ? null : settings.from(),
        settings.everyMs() == 0 ? null : settings.everyMs() / 1000,
        failures.stream()
            .filter(failure -> failure.target() == target.id())
            .map(
                f -> new LastFailure(time(f.timeMs()), f.host(), f.test(), f.error(), f.overcome()))
            .findAny()
            .orElse(null));
  }

  private static String time(long ms) {
    return Instant.ofEpochSecond(ms / 1000).toString();
  }

  public String kindWithSettings() {
    if (everySeconds != null) {
      return kind + " every " + Durations.exact(Duration.ofSeconds(everySeconds));
    }
    return format == null ? kind : kind + " (" + format + ")";
  }

  public String state() {
    if (failures > 0) {
      return Plural.of(failures, "failure") + (lastFailure == null ? "; " + error : "");
    }
    return lastFailure == null || lastFailure.overcome ? "ok" : "test failed";
  }

  /** A sentence about the last failure, for the lines below the table. */
  public Optional<String> failureLine() {
    return Optional.ofNullable(lastFailure)
        .map(last ->
            "Last failure of %s %d, %s from %s at %s: %s"
                .formatted(
                    kind,
                    id,
                    last.test ? "a test" : "a delivery",
                    last.host,
                    last.time,
                    last.error));
  }
}
