package dev.ashlar.s3.wire;

import io.netty.handler.codec.http.HttpHeaders;
import java.util.Base64;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A checksum as clients see it.
 *
 * @param value in Base64. One over the checksums of parts ends with a dash and their number
 */
public record Checksum(Algorithm algorithm, String value) {
  public static final String TYPE_HEADER = "x-amz-checksum-type";
  public static final String COMPOSITE = "COMPOSITE";
  public static final String FULL_OBJECT = "FULL_OBJECT";

  /** The suffixes of the x-amz-checksum- headers that are settings rather than checksums. */
  private static final Set<String> SETTINGS = Set.of("algorithm", "type", "mode");

  public static Checksum of(Algorithm algorithm, byte[] bytes) {
    return new Checksum(algorithm, Base64.getEncoder().encodeToString(bytes));
  }

  /** The checksum among some headers, if there is one. */
  public static @Nullable Checksum in(HttpHeaders headers) throws S3Exception {
    Checksum found = null;
    for (Map.Entry<String, String> header : headers) {
      String name = header.getKey().toLowerCase(Locale.ROOT);
      String suffix =
          name.startsWith(Algorithm.HEADER_PREFIX)
              ? name.substring(Algorithm.HEADER_PREFIX.length())
              : null;
      if (suffix != null && !SETTINGS.contains(suffix)) {
        if (found != null) {
          throw S3Error.INVALID_REQUEST.because("A request can have only one checksum");
        }
        found = new Checksum(Algorithm.parse(suffix), header.getValue());
      }
    }
    return found;
  }

  public byte[] bytes() {
    return Base64.getDecoder().decode(value.split("-", 2)[0]);
  }

  public String type() {
    return value.contains("-") ? COMPOSITE : FULL_OBJECT;
  }

  public void addTo(HttpHeaders headers) {
    headers.set(algorithm.header(), value).set(TYPE_HEADER, type());
  }

  public void addTo(XmlWriter xml) {
    xml.add(algorithm.element(), value).add("ChecksumType", type());
  }
}
