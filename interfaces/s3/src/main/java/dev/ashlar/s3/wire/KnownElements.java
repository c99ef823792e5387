package dev.ashlar.s3.wire;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Lists the elements of XML documents that the gateway acts on. Any other element gets 501. */
public final class KnownElements {
  /** The children of each element that has any, in the documents that no other class checks. */
  private static final Map<String, List<String>> CHILDREN =
      Map.ofEntries(
          children("ObjectLockConfiguration", "ObjectLockEnabled Rule"),
          children("ObjectLockConfiguration/Rule", "DefaultRetention"),
          children("ObjectLockConfiguration/Rule/DefaultRetention", "Mode Days Years"),
          children("Retention", "Mode RetainUntilDate"),
          children("LegalHold", "Status"),
          children("VersioningConfiguration", "Status MfaDelete ExcludeFolders"),
          children("ServerSideEncryptionConfiguration", "Rule*"),
          children(
              "ServerSideEncryptionConfiguration/Rule",
              "ApplyServerSideEncryptionByDefault BucketKeyEnabled"),
          children(
              "ServerSideEncryptionConfiguration/Rule/ApplyServerSideEncryptionByDefault",
              "SSEAlgorithm"),
          children(
              "PublicAccessBlockConfiguration",
              "BlockPublicAcls IgnorePublicAcls BlockPublicPolicy RestrictPublicBuckets"),
          children("Delete", "Quiet Object*"),
          children("Delete/Object", "Key VersionId ETag Size LastModifiedTime"));

  private KnownElements() {}

  /**
   * @param names separated by spaces; a star follows each that can be repeated
   */
  private static Map.Entry<String, List<String>> children(String path, String names) {
    return Map.entry(path, List.of(names.split(" ", -1)));
  }

  /** Refuses a document with an element that its operation would ignore. */
  public static XmlElement require(XmlElement document) throws S3Exception {
    if (CHILDREN.containsKey(document.name())) {
      require(document.name(), document);
    }
    return document;
  }

  private static void require(String path, XmlElement element) throws S3Exception {
    List<String> known = CHILDREN.getOrDefault(path, List.of());
    Set<String> seen = new HashSet<>();
    for (XmlElement child : element.children()) {
      if (!known.contains(child.name() + "*")) {
        if (!known.contains(child.name())) {
          throw S3Error.unsupported(child.name() + " in " + element.name());
        }
        if (!seen.add(child.name())) {
          throw S3Error.MALFORMED_XML.because(
              element.name() + " can have only one " + child.name());
        }
      }
      require(path + "/" + child.name(), child);
    }
  }
}
