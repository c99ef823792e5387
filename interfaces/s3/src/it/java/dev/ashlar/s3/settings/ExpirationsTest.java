package dev.ashlar.s3.settings;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles.Xattr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.rules.LifecycleRule;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ExpirationsTest {
  private static long sinceMs(Map<String, String> tags, Xattr... xattrs) {
    Attr file = new Attr(9, FileType.FILE, 0644, 0, 0, 1, 0, 1, 0, 0, 5_000_000, "");
    var filter = new LifecycleRule.Filter("", tags, -1, Long.MAX_VALUE);
    return Expirations.sinceMs(
        new ObjectReply.Node(file, List.of(xattrs)),
        new LifecycleRule("", filter, List.of(), List.of(), false, 0));
  }

  @Test
  void ageCountsFromAMoveAndForARuleWithTagsFromTagging() {
    Xattr moved = new Xattr(BucketXattrs.MOVED, "7".getBytes(US_ASCII));
    Xattr tagged = new Xattr(BucketXattrs.TAGGED, "9".getBytes(US_ASCII));
    assertEquals(5, sinceMs(Map.of(), tagged));
    assertEquals(7, sinceMs(Map.of(), moved, tagged));
    assertEquals(9, sinceMs(Map.of("k", "v"), moved, tagged));
  }
}
