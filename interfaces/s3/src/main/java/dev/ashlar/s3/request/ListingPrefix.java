package dev.ashlar.s3.request;

import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.Request;

/**
 * The prefix of a listing. Clients rely on each listed key starting with the prefix that they sent,
 * so the keys are shown with its {@link LeadingSlashes}.
 *
 * @param stored the prefix without the slashes
 */
public record ListingPrefix(String slashes, String stored) {
  public static ListingPrefix of(Request request) {
    String sent = request.parameter("prefix");
    String stored = LeadingSlashes.drop(sent);
    return new ListingPrefix(sent.substring(0, sent.length() - stored.length()), stored);
  }

  public String show(String key) {
    return slashes + key;
  }

  /** A marker is a position among the keys as they are shown, and need not be a key itself. */
  public String position(String marker) {
    return slashes.isEmpty() ? marker : marker.replaceFirst("^/+", "");
  }
}
