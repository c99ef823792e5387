package dev.ashlar.s3.auth;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.wire.Algorithm;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * The limits that remain to be checked once a form's fields match its policy.
 *
 * @param key the access key that signed the policy
 */
public record PostPolicy(ObjectReply.Authenticated key, long minBytes, long maxBytes) {
  private static final JsonFactory JSON = new JsonFactory();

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
    try (JsonParser json = JSON.createParser(Base64.getMimeDecoder().decode(policy))) {
      Instant expiration = null;
      List<List<String>> conditions = List.of();
      json.nextToken();
      for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
        json.nextToken();
        switch (name) {
          case "expiration" -> expiration = Instant.parse(json.getText());
          case "conditions" -> conditions = conditions(json);
          default -> throw new IOException("'" + name + "' is unknown");
        }
      }
      if (expiration == null || conditions.isEmpty()) {
        throw new IOException("it needs 'expiration' and 'conditions'");
      }
      return new Document(expiration, conditions);
    } catch (IOException | IllegalArgumentException | DateTimeException e) {
      throw S3Error.INVALID_POLICY_DOCUMENT.because("The policy is invalid: " + e.getMessage(), e);
    }
  }

  /** Turns {@code {"a": "b"}} into {@code ["eq", "$a", "b"]}. */
  private static List<List<String>> conditions(JsonParser json) throws IOException {
    List<List<String>> conditions = new ArrayList<>();
    while (json.nextToken() != JsonToken.END_ARRAY) {
      if (!json.currentToken().isStructStart()) {
        throw new IOException("a condition must be an array or an object");
      }
      List<String> words = new ArrayList<>();
      while (!json.nextToken().isStructEnd()) {
        words.addAll(
            json.hasToken(JsonToken.FIELD_NAME)
                ? List.of("eq", "$" + json.getText())
                : List.of(json.getText()));
      }
      conditions.add(words);
    }
    return conditions;
  }
}
