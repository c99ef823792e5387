package dev.ashlar.protocol.internal.notify;

/**
 * The last failed attempt to reach a {@link NotifyTarget}.
 *
 * @param host the host that made the attempt
 * @param test whether {@code ashlar notify test} asked for the attempt
 * @param overcome whether a later delivery, or a later test from every host, has succeeded
 */
public record DeliveryFailure(
    long target, long timeMs, String host, boolean test, String error, boolean overcome) {
  public DeliveryFailure asOvercome() {
    return new DeliveryFailure(target, timeMs, host, test, error, true);
  }
}
