package dev.ashlar.s3.rules;

import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.jr.ob.JSON;

/**
 * What a bucket's policy allows everyone. It can have nothing else, so no statement is ignored.
 *
 * @param patterns for each action, the keys or the prefixes of listings that it is allowed for.
 *     They may end with an asterisk
 */
public record BucketPolicy(Map<PolicyAction, List<String>> patterns) {
  private static final int MAX_DEPTH = 8;
  private static final JSON MAPPER =
      JSON.builder(
              JsonFactory.builder()
                  .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                  .streamReadConstraints(
                      StreamReadConstraints.builder().maxNestingDepth(MAX_DEPTH).build())
                  .build())
          .enable(JSON.Feature.USE_BIG_DECIMAL_FOR_FLOATS)
          .build();
  private static final BucketPolicy NONE = new BucketPolicy(Map.of());
  private static final Pattern KEYS = Pattern.compile("(?!.*\\$\\{)[^*?]*\\*?", Pattern.DOTALL);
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
    try (JsonParser json = MAPPER.createParser(document)) {
      root = MAPPER.anyFrom(json);
      require(json.nextToken() == null, "text follows its end");
    } catch (JacksonException e) {
      TokenStreamLocation at = e.getLocation();
      String position =
          at == null || at.getLineNr() < 1
              ? ""
              : " at line " + at.getLineNr() + ", column " + at.getColumnNr();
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
      boolean conditional = statement.containsKey("Condition");
      require(
          !conditional || actions.stream().allMatch(PolicyAction::lists),
          "only s3:ListBucket and s3:ListBucketVersions can have a condition");
      List<String> prefixes = conditional ? prefixes(statement.get("Condition")) : List.of("*");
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
  public static byte[] toStored(byte[] document, String bucket) {
    String objects = ARN + bucket + "/";
    ByteArrayOutputStream stored = new ByteArrayOutputStream();
    boolean changed = false;
    try (JsonParser in = MAPPER.createParser(document);
        JsonGenerator out = MAPPER.createGenerator(stored)) {
      String field = "";
      while (in.nextToken() != null) {
        String text = in.getString();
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
          field = in.hasToken(JsonToken.PROPERTY_NAME) ? text : field;
          out.copyCurrentEventExact(in);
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

  private static List<String> prefixes(@Nullable Object condition) throws S3Exception {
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
