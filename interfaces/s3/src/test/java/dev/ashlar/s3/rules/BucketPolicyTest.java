package dev.ashlar.s3.rules;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** How the JSON of a policy is read. No doubtful document may make anything public. */
final class BucketPolicyTest {
  private static String listing(String moreFields) {
    return "{'Statement': {'Effect': 'Allow', 'Principal': '*', 'Action': 's3:ListBucket',"
        + " 'Resource': 'arn:aws:s3:::b'"
        + moreFields
        + "}}";
  }

  private static byte[] json(String text) {
    return text.replace('\'', '"').getBytes(UTF_8);
  }

  @Test
  void prefixesAreStoredWithoutLeadingSlashesAndMayBeNumbers() throws Exception {
    byte[] policy =
        json(listing(", 'Condition': {'StringEquals': {'s3:prefix': ['/a', 2024, 1.50]}}"));
    assertEquals(
        Map.of(PolicyAction.LIST_BUCKET, List.of("a", "2024", "1.50")),
        BucketPolicy.stored(BucketPolicy.toStored(policy, "b"), "b").patterns());
  }

  @Test
  void doubtfulDocumentIsRefusedAndAllowsNothing() {
    for (String text :
        List.of(
            "",
            "null",
            "{'Statement': [",
            listing("") + " {}",
            listing(", 'Condition': null"),
            listing(", 'Effect': 'Allow'"),
            listing(", 'Sid': " + "[".repeat(5_000) + "]".repeat(5_000)))) {
      S3Exception e =
          assertThrows(S3Exception.class, () -> BucketPolicy.parse(json(text), "b"), text);
      assertEquals(S3Error.MALFORMED_POLICY, e.error());
      assertEquals(Map.of(), BucketPolicy.stored(json(text), "b").patterns());
    }
  }
}
