package dev.ashlar.s3.rules;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a bucket's policy allows everyone. It can have nothing else, so no statement is ignored.
 *
 * @param patterns for each action, the keys or the prefixes of listings that it is allowed for.
 *     They may end with an asterisk
 */
public record BucketPolicy(Map<PolicyAction, List<String>> patterns) {
  private static final JsonFactory JSON =
      JsonFactory.builder().enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION).build();
  private static final BucketPolicy NONE = new BucketPolicy(Map.of());
  private static final Pattern KEYS = Pattern.compile("(?!.*\\$\\{)[^*?]*\\*?", Pattern.DOTALL);
  private static final int MAX_DEPTH = 8;
  private static final String ARN = "arn:aws:s3:::";

  /** Users can write the attribute, so a policy that is not valid allows nothing. */
  public static BucketPolicy stored(byte @Nullable [] document, String bucket) {
    try {
      return document == null ? NONE : parse(document, bucket, false);
    } catch (S3Exception e) {
      return NONE;
    }
  }

  /**
   * @param text a key, or the prefix of a listing
   */
  public boolean allows(PolicyAction action, String text) {
    return patterns.getOrDefault(action, List.of()).stream()
        .anyMatch(pattern ->
            pattern.endsWith("*")
                ? text.regionMatches(0, pattern, 0, pattern.length() - 1)
                : text.equals(pattern));
  }

  public static BucketPolicy parse(byte[] document, String bucket) throws S3Exception {
    return parse(document, bucket, true);
  }

  /**
   * @param isNew whether to refuse an action without effect, which a stored policy may have
   */
  private static BucketPolicy parse(byte[] document, String bucket, boolean isNew)
      throws S3Exception {
    Object root;
    try (JsonParser json = JSON.createParser(document)) {
      json.nextToken();
      root = read(json, 0);
      require(json.nextToken() == null, "text follows its end");
    } catch (S3Exception e) {
      throw e;
    } catch (IOException e) {
      String position =
          e instanceof JsonProcessingException json && json.getLocation() != null
              ? " at line "
                  + json.getLocation().getLineNr()
                  + ", column "
                  + json.getLocation().getColumnNr()
              : "";
      throw S3Error.MALFORMED_POLICY.because("The policy is not valid JSON" + position, e);
    }
    Map<PolicyAction, List<String>> patterns = new EnumMap<>(PolicyAction.class);
    String arn = ARN + bucket;
    for (Object item : list(fields(root, "Version", "Id", "Statement").get("Statement"))) {
      Map<?, ?> statement =
          fields(item, "Sid", "Effect", "Principal", "Action", "Resource", "Condition");
      Object principal = statement.get("Principal");
      require("Allow".equals(statement.get("Effect")), "its effect is not Allow");
      require(
          list(principal instanceof Map ? fields(principal, "AWS").get("AWS") : principal)
              .equals(List.of("*")),
          "its principal is not *");
      List<PolicyAction> actions = actions(statement.get("Action"));
      Object condition = statement.get("Condition");
      require(
          condition == null || actions.stream().allMatch(PolicyAction::lists),
          "only s3:ListBucket and s3:ListBucketVersions can have a condition");
      List<String> prefixes = condition == null ? List.of("*") : prefixes(condition);
      List<String> resources = texts(statement.get("Resource"));
      for (PolicyAction action : isNew ? actions : List.<PolicyAction>of()) {
        boolean onBucket = action.isOnBucket();
        require(
            resources.stream().anyMatch(resource -> resource.equals(arn) == onBucket),
            action + " has no effect without a resource such as " + arn + (onBucket ? "" : "/*"));
      }
      for (String resource : resources) {
        boolean onBucket = resource.equals(arn);
        require(
            onBucket || (resource.startsWith(arn + "/") && KEYS.matcher(resource).matches()),
            "it has the resource " + resource);
        for (PolicyAction action : actions) {
          if (action.isOnBucket() == onBucket) {
            patterns
                .computeIfAbsent(action, _ -> new ArrayList<>())
                .addAll(onBucket ? prefixes : List.of(resource.substring(arn.length() + 1)));
          }
        }
      }
    }
    return new BucketPolicy(patterns);
  }

  private static List<PolicyAction> actions(@Nullable Object value) throws S3Exception {
    List<PolicyAction> actions = new ArrayList<>();
    for (String text : texts(value)) {
      PolicyAction action = PolicyAction.named(text);
      if (action == null) {
        throw refusal("it has the action " + text);
      }
      actions.add(action);
    }
    return actions;
  }

  /**
   * Drops the {@link LeadingSlashes} of the keys and prefixes in a valid document. This happens
   * before it is stored, so that an update makes nothing public through a policy that exists.
   */
  public static byte[] toStored(byte[] document, String bucket) throws IOException {
    String objects = ARN + bucket + "/";
    ByteArrayOutputStream stored = new ByteArrayOutputStream();
    boolean changed = false;
    try (JsonParser in = JSON.createParser(document);
        JsonGenerator out = JSON.createGenerator(stored)) {
      String field = "";
      while (in.nextToken() != null) {
        String text = in.getText();
        if (in.hasToken(JsonToken.VALUE_STRING)) {
          String wanted = text;
          if (field.equals("s3:prefix")) {
            wanted = storedPattern(text);
          } else if (field.equals("Resource") && text.startsWith(objects)) {
            wanted = objects + storedPattern(text.substring(objects.length()));
          }
          changed |= !wanted.equals(text);
          out.writeString(wanted);
        } else {
          field = in.hasToken(JsonToken.FIELD_NAME) ? text : field;
          out.copyCurrentEvent(in);
        }
      }
    }
    return changed ? stored.toByteArray() : document;
  }

  private static String storedPattern(String pattern) {
    return pattern.endsWith("*")
        ? LeadingSlashes.drop(pattern.substring(0, pattern.length() - 1)) + "*"
        : LeadingSlashes.drop(pattern);
  }

  private static List<String> prefixes(Object condition) throws S3Exception {
    Map<?, ?> operators = fields(condition, "StringEquals", "StringLike");
    require(operators.size() == 1, "a condition needs one operator");
    List<String> prefixes =
        texts(fields(operators.values().iterator().next(), "s3:prefix").get("s3:prefix"));
    for (String prefix : prefixes) {
      require(
          KEYS.matcher(prefix).matches()
              && (operators.containsKey("StringLike") || !prefix.endsWith("*")),
          "it has the prefix " + prefix);
    }
    return prefixes;
  }

  private static Object read(JsonParser json, int depth) throws IOException {
    require(depth < MAX_DEPTH && json.currentToken() != null, "it is empty, or nested too deeply");
    if (json.hasToken(JsonToken.START_OBJECT)) {
      Map<String, Object> fields = new TreeMap<>();
      for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
        json.nextToken();
        fields.put(name, read(json, depth + 1));
      }
      return fields;
    }
    if (json.hasToken(JsonToken.START_ARRAY)) {
      List<Object> items = new ArrayList<>();
      while (json.nextToken() != JsonToken.END_ARRAY) {
        items.add(read(json, depth + 1));
      }
      return items;
    }
    return json.getText();
  }

  private static Map<?, ?> fields(@Nullable Object value, String... known) throws S3Exception {
    if (value instanceof Map<?, ?> map && List.of(known).containsAll(map.keySet())) {
      return map;
    }
    throw refusal(
        "it has "
            + (value instanceof Map<?, ?> map ? map.keySet() : value)
            + " where only "
            + List.of(known)
            + " can be");
  }

  private static List<?> list(@Nullable Object value) throws S3Exception {
    if (value == null || value.equals(List.of())) {
      throw refusal(
          "it lacks a statement, or a principal, an action, a resource or a prefix in one");
    }
    return value instanceof List<?> items ? items : List.of(value);
  }

  private static List<String> texts(@Nullable Object value) throws S3Exception {
    return list(value).stream().map(String::valueOf).toList();
  }

  private static void require(boolean holds, String problem) throws S3Exception {
    if (!holds) {
      throw refusal(problem);
    }
  }

  private static S3Exception refusal(String problem) {
    return S3Error.MALFORMED_POLICY.because(
        "The policy is not supported: "
            + problem
            + ". A policy can only allow the principal * these actions in this bucket: "
            + List.of(PolicyAction.values())
            + "; use keys for other limits");
  }
}
