package dev.ashlar.s3.rules;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a bucket's policy allows everyone. It can have nothing else, so no statement is ignored.
 *
 * @param readable patterns of keys, which may end with an asterisk
 * @param listable patterns of the prefixes of listings
 */
public record BucketPolicy(List<String> readable, List<String> listable, boolean showsLocation) {
  private static final JsonFactory JSON =
      JsonFactory.builder().enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION).build();
  private static final BucketPolicy NONE = new BucketPolicy(List.of(), List.of(), false);
  private static final Pattern KEYS = Pattern.compile("(?!.*\\$\\{)[^*?]*\\*?", Pattern.DOTALL);
  private static final int MAX_DEPTH = 8;

  /** Users can write the attribute, so a policy that is not valid allows nothing. */
  public static BucketPolicy stored(byte @Nullable [] document, String bucket) {
    try {
      return document == null ? NONE : parse(document, bucket, false);
    } catch (S3Exception e) {
      return NONE;
    }
  }

  public boolean allowsRead(String key) {
    return matches(readable, key);
  }

  public boolean allowsListing(String prefix) {
    return matches(listable, prefix);
  }

  private static boolean matches(List<String> patterns, String text) {
    return patterns.stream()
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
    List<String> readable = new ArrayList<>();
    List<String> listable = new ArrayList<>();
    boolean location = false;
    String arn = "arn:aws:s3:::" + bucket;
    for (Object item : list(fields(root, "Version", "Id", "Statement").get("Statement"))) {
      Map<?, ?> statement =
          fields(item, "Sid", "Effect", "Principal", "Action", "Resource", "Condition");
      Object principal = statement.get("Principal");
      require("Allow".equals(statement.get("Effect")), "its effect is not Allow");
      require(
          list(principal instanceof Map ? fields(principal, "AWS").get("AWS") : principal)
              .equals(List.of("*")),
          "its principal is not *");
      List<String> actions = texts(statement.get("Action"));
      require(
          List.of("s3:GetObject", "s3:ListBucket", "s3:GetBucketLocation").containsAll(actions),
          "it has the actions " + actions);
      Object condition = statement.get("Condition");
      require(
          condition == null || actions.equals(List.of("s3:ListBucket")),
          "only s3:ListBucket can have a condition");
      List<String> prefixes = condition == null ? List.of("*") : prefixes(condition);
      List<String> resources = texts(statement.get("Resource"));
      for (String action : isNew ? actions : List.<String>of()) {
        boolean onBucket = !action.equals("s3:GetObject");
        require(
            resources.stream().anyMatch(resource -> resource.equals(arn) == onBucket),
            action + " has no effect without a resource such as " + arn + (onBucket ? "" : "/*"));
      }
      for (String resource : resources) {
        if (resource.equals(arn)) {
          listable.addAll(actions.contains("s3:ListBucket") ? prefixes : List.of());
          location |= actions.contains("s3:GetBucketLocation");
        } else {
          require(
              resource.startsWith(arn + "/") && KEYS.matcher(resource).matches(),
              "it has the resource " + resource);
          readable.addAll(
              actions.contains("s3:GetObject")
                  ? List.of(resource.substring(arn.length() + 1))
                  : List.of());
        }
      }
    }
    return new BucketPolicy(readable, listable, location);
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
            + ". A policy can only allow the principal * to do s3:GetObject, s3:ListBucket and s3:GetBucketLocation in this bucket; use keys for other limits");
  }
}
