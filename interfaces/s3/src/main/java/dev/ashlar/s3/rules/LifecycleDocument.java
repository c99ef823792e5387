package dev.ashlar.s3.rules;

import dev.ashlar.s3.rules.LifecycleRule.Action;
import dev.ashlar.s3.rules.LifecycleRule.Filter;
import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A bucket's LifecycleConfiguration. The stored form also has the policy of each transition,
 * because the maintenance job does not know the gateway's storage classes.
 */
public record LifecycleDocument(XmlElement root) {
  public static final String ROOT = "LifecycleConfiguration";
  public static final String MIN_SIZE_HEADER = "x-amz-transition-default-minimum-object-size";

  private static final String POLICY = "AshlarPolicy";
  private static final String MIN_SIZE = "AshlarMinimumSize";
  private static final String SKIPS_SMALL_OBJECTS = "all_storage_classes_128K";
  private static final int MAX_RULES = 1_000;
  private static final int MAX_ID_LENGTH = 255;
  private static final Set<String> REPEATABLE =
      Set.of("Rule", "Tag", "Transition", "NoncurrentVersionTransition");

  public static LifecycleDocument stored(byte[] bytes) throws S3Exception {
    return new LifecycleDocument(XmlElement.parse(bytes, ROOT));
  }

  /**
   * Checks a client's document, and adds the missing ids and the policies. Prefixes are stored
   * without {@link LeadingSlashes}, so that an older job applies them too, and an update does not
   * make a stored rule delete more.
   */
  public static LifecycleDocument accept(
      XmlElement given, @Nullable String minSize, StorageClasses classes) throws S3Exception {
    allow(given, "Rule");
    check(
        !given.children().isEmpty() && given.children().size() <= MAX_RULES,
        "There must be 1 to " + MAX_RULES + " rules");
    List<XmlElement> rules = new ArrayList<>();
    Set<String> ids = new HashSet<>();
    for (XmlElement rule : given.children()) {
      List<XmlElement> parts = new ArrayList<>();
      for (XmlElement part : rule.children()) {
        check(part.optional(POLICY) == null, POLICY + " is reserved");
        boolean moves = part.name().endsWith("Transition");
        String policy = moves ? classes.transitionPolicy(part.required("StorageClass")) : "";
        check(!moves || !policy.isEmpty(), "A transition needs a class other than STANDARD");
        parts.add(moves ? part.with(POLICY, policy) : withStoredPrefixes(part));
      }
      String id = rule.optional("ID");
      check(
          id == null || (id.length() <= MAX_ID_LENGTH && ids.add(id)),
          "The id of a rule must be unique, and have " + MAX_ID_LENGTH + " characters at most");
      XmlElement checked = new XmlElement("Rule", "", parts);
      rules.add(id == null ? checked.with("ID", UUID.randomUUID().toString()) : checked);
    }
    XmlElement root = new XmlElement(ROOT, "", rules);
    LifecycleDocument document =
        new LifecycleDocument(minSize == null ? root : root.with(MIN_SIZE, minSize));
    var _ = document.rules();
    return document;
  }

  private static XmlElement withStoredPrefixes(XmlElement element) {
    return new XmlElement(
        element.name(),
        element.name().equals("Prefix") ? LeadingSlashes.drop(element.text()) : element.text(),
        element.children().stream().map(LifecycleDocument::withStoredPrefixes).toList());
  }

  public byte[] toStored() {
    return new XmlWriter(ROOT).addChildren(root, _ -> true).finish();
  }

  public XmlWriter toResponse() {
    return new XmlWriter(ROOT)
        .addChildren(root, name -> !name.equals(POLICY) && !name.equals(MIN_SIZE));
  }

  /** The value of {@link #MIN_SIZE_HEADER} that came with the document. */
  public @Nullable String minSize() {
    return root.optional(MIN_SIZE);
  }

  /** Checks all rules, and returns the enabled ones. */
  public List<LifecycleRule> rules() throws S3Exception {
    List<LifecycleRule> enabled = new ArrayList<>();
    for (XmlElement rule : root.all("Rule")) {
      LifecycleRule parsed = rule(rule);
      switch (rule.required("Status")) {
        case "Enabled" -> enabled.add(parsed);
        case "Disabled" -> {}
        default -> throw S3Error.MALFORMED_XML.because("Status must be Enabled or Disabled");
      }
    }
    return enabled;
  }

  private LifecycleRule rule(XmlElement rule) throws S3Exception {
    allow(
        rule,
        "ID",
        "Status",
        "Prefix",
        "Filter",
        "Expiration",
        "Transition",
        "NoncurrentVersionExpiration",
        "NoncurrentVersionTransition",
        "AbortIncompleteMultipartUpload");
    Filter filter = filter(rule);
    boolean anySize = filter.largerThan() < 0 && filter.smallerThan() == Long.MAX_VALUE;
    long minBytes = anySize && SKIPS_SMALL_OBJECTS.equals(minSize()) ? 128 << 10 : 0;
    List<Action> current = new ArrayList<>();
    List<Action> old = new ArrayList<>();
    boolean markers = false;
    int abortDays = 0;
    boolean acts = false;
    for (XmlElement part : rule.children()) {
      switch (part.name()) {
        case "Expiration" -> {
          allow(part, "Days", "Date", "ExpiredObjectDeleteMarker");
          markers = "true".equals(part.optional("ExpiredObjectDeleteMarker"));
          boolean timed = part.optional("Days") != null || part.optional("Date") != null;
          wellFormed(
              timed ? !markers : !part.children().isEmpty(),
              "An expiration needs one of Days, Date and ExpiredObjectDeleteMarker");
          if (timed) {
            current.add(action(part, "Days", 0));
          }
        }
        case "Transition" -> {
          allow(part, "Days", "Date", "StorageClass", POLICY);
          current.add(action(part, "Days", minBytes));
        }
        case "NoncurrentVersionExpiration" -> {
          allow(part, "NoncurrentDays", "NewerNoncurrentVersions");
          old.add(action(part, "NoncurrentDays", 0));
        }
        case "NoncurrentVersionTransition" -> {
          allow(part, "NoncurrentDays", "NewerNoncurrentVersions", "StorageClass", POLICY);
          old.add(action(part, "NoncurrentDays", minBytes));
        }
        case "AbortIncompleteMultipartUpload" -> {
          allow(part, "DaysAfterInitiation");
          abortDays = count(part, "DaysAfterInitiation", 1);
        }
        default -> {
          continue;
        }
      }
      acts = true;
    }
    if (!acts
        || ((markers || abortDays > 0) && !filter.tags().isEmpty())
        || (abortDays > 0 && !anySize)) {
      throw S3Error.INVALID_REQUEST.because(
          "A rule needs an action. One for delete markers cannot filter by tag, and one for uploads neither by tag nor by size");
    }
    return new LifecycleRule(
        Objects.requireNonNullElse(rule.optional("ID"), ""),
        filter,
        current,
        old,
        markers,
        abortDays);
  }

  private static Action action(XmlElement action, String days, long minBytes) throws S3Exception {
    String policy = Objects.requireNonNullElse(action.optional(POLICY), "");
    String date = action.optional("Date");
    boolean keeps = action.optional("NewerNoncurrentVersions") != null;
    int kept = keeps ? count(action, "NewerNoncurrentVersions", 0) : 0;
    if (date == null) {
      return new Action(count(action, days, policy.isEmpty() ? 1 : 0), 0, kept, minBytes, policy);
    }
    wellFormed(action.optional(days) == null, action.name() + " needs either Days or Date");
    try {
      Instant time = Instant.parse(date.strip());
      check(time.equals(time.truncatedTo(ChronoUnit.DAYS)), "Date must be at midnight in UTC");
      return new Action(-1, time.toEpochMilli(), 0, minBytes, policy);
    } catch (DateTimeParseException | ArithmeticException e) {
      throw S3Error.INVALID_ARGUMENT.because("Date must have the form 2030-01-31T00:00:00Z", e);
    }
  }

  private static Filter filter(XmlElement rule) throws S3Exception {
    List<XmlElement> filters = rule.all("Filter");
    wellFormed(
        filters.isEmpty() || Objects.requireNonNullElse(rule.optional("Prefix"), "").isEmpty(),
        "A rule cannot have both Prefix and Filter");
    XmlElement terms = filters.isEmpty() ? rule : filters.getFirst();
    if (!filters.isEmpty()) {
      if (terms.optional("And") != null) {
        allow(terms, "And");
        terms = terms.children().getFirst();
      }
      allow(terms, "Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan");
    }
    Map<String, String> tags = new TreeMap<>();
    for (XmlElement tag : terms.all("Tag")) {
      allow(tag, "Key", "Value");
      check(
          tags.put(tag.required("Key"), Objects.requireNonNullElse(tag.optional("Value"), ""))
              == null,
          "Two tags of a filter have the same key");
    }
    String larger = terms.optional("ObjectSizeGreaterThan");
    String smaller = terms.optional("ObjectSizeLessThan");
    return new Filter(
        Objects.requireNonNullElse(terms.optional("Prefix"), ""),
        tags,
        larger == null ? -1 : Request.number("ObjectSizeGreaterThan", larger.strip()),
        smaller == null ? Long.MAX_VALUE : Request.number("ObjectSizeLessThan", smaller.strip()));
  }

  private static int count(XmlElement parent, String name, int min) throws S3Exception {
    long number = Request.number(name, parent.required(name).strip());
    check(
        number >= min && number <= Integer.MAX_VALUE,
        name + " must be from " + min + " to " + Integer.MAX_VALUE);
    return (int) number;
  }

  /** Refuses anything else, because a rule would delete too much if a part of it were ignored. */
  private static void allow(XmlElement element, String... children) throws S3Exception {
    wellFormed(element.text().isBlank(), element.name() + " cannot have text");
    Set<String> seen = new HashSet<>();
    for (XmlElement child : element.children()) {
      String name = child.name();
      wellFormed(List.of(children).contains(name), element.name() + " cannot have " + name);
      wellFormed(
          seen.add(name) || REPEATABLE.contains(name), element.name() + " has " + name + " twice");
      wellFormed(!name.equals("Prefix") || child.children().isEmpty(), "Prefix must be text");
    }
  }

  private static void wellFormed(boolean holds, String problem) throws S3Exception {
    if (!holds) {
      throw S3Error.MALFORMED_XML.because(problem);
    }
  }

  private static void check(boolean holds, String problem) throws S3Exception {
    if (!holds) {
      throw S3Error.INVALID_ARGUMENT.because(problem);
    }
  }
}
