package dev.ashlar.s3.auth;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.jr.ob.JSON;

/**
 * The limits that remain to be checked once a form's fields match its policy.
 *
 * @param key the access key that signed the policy
 */
public record PostPolicy(ObjectReply.Authenticated key, long minBytes, long maxBytes) {

  private record Document(Instant expiration, List<List<String>> conditions) {}

  static PostPolicy check(
      ObjectReply.Authenticated key, String policy, Map<String, String> form, Instant now)
      throws S3Exception {
    Document document = parse(policy);
    if (!now.isBefore(document.expiration)) {
      throw S3Error.ACCESS_DENIED.because("The policy of the form has expired");
    }
    long min = 0;
    long max = Long.MAX_VALUE;
    Set<String> covered =
        new HashSet<>(Set.of("policy", "x-amz-signature", "signature", "awsaccesskeyid"));
    for (List<String> condition : document.conditions) {
      String operator = condition.size() == 3 ? condition.getFirst().toLowerCase(Locale.ROOT) : "";
      if (operator.equals("content-length-range")) {
        min = Math.max(min, Request.number(operator, condition.get(1)));
        max = Math.min(max, Request.number(operator, condition.get(2)));
      } else if ((operator.equals("eq") || operator.equals("starts-with"))
          && condition.get(1).startsWith("$")) {
        String field = condition.get(1).substring(1).toLowerCase(Locale.ROOT);
        String value = form.getOrDefault(field, "");
        // Browsers take the last of several types.
        List<String> values =
            field.equals("content-type") ? List.of(value.split(", *", -1)) : List.of(value);
        if (operator.equals("eq")
            ? !value.equals(condition.get(2))
            : !values.stream().allMatch(each -> each.startsWith(condition.get(2)))) {
          throw S3Error.ACCESS_DENIED.because("The form does not meet the condition " + condition);
        }
        covered.add(field);
      } else {
        throw S3Error.INVALID_POLICY_DOCUMENT.because(
            "The policy has the invalid condition " + condition);
      }
    }
    for (String field : form.keySet()) {
      if (!covered.contains(field)
          && !field.startsWith("x-ignore-")
          && !field.startsWith(Algorithm.HEADER_PREFIX)) {
        throw S3Error.ACCESS_DENIED.because("The policy has no condition for the field " + field);
      }
    }
    return new PostPolicy(key, min, max);
  }

  private static Document parse(String policy) throws S3Exception {
    try {
      if (JSON.std.anyFrom(Base64.getMimeDecoder().decode(policy)) instanceof Map<?, ?> fields
          && fields.keySet().equals(Set.of("expiration", "conditions"))
          && fields.get("conditions") instanceof List<?> conditions
          && !conditions.isEmpty()) {
        return new Document(
            Instant.parse(String.valueOf(fields.get("expiration"))),
            conditions.stream().map(PostPolicy::words).toList());
      }
    } catch (JacksonException | IllegalArgumentException | DateTimeException e) {
      throw S3Error.INVALID_POLICY_DOCUMENT.because("The policy is invalid: " + e.getMessage(), e);
    }
    throw S3Error.INVALID_POLICY_DOCUMENT.because(
        "The policy is invalid: it needs 'expiration' and 'conditions', and can have nothing else");
  }

  /** Turns {@code {"a": "b"}} into {@code ["eq", "$a", "b"]}. The caller refuses other shapes. */
  private static List<String> words(@Nullable Object condition) {
    if (condition instanceof Map<?, ?> fields && fields.size() == 1) {
      Map.Entry<?, ?> field = fields.entrySet().iterator().next();
      return List.of("eq", "$" + field.getKey(), String.valueOf(field.getValue()));
    }
    return condition instanceof List<?> items
        ? items.stream().map(String::valueOf).toList()
        : List.of(String.valueOf(condition));
  }
}
