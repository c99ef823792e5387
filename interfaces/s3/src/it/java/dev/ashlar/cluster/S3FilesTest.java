package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AttrChange;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CommonPrefix;

/** Objects and files agree. */
class S3FilesTest extends S3Fixture {
  @Test
  void replacedObjectKeepsOwnerModeAndOtherAttributes() throws IOException {
    put("k", "old");
    fs.setattr(attr("k").inode(), AttrChange.NONE.uid(1000).gid(1001).mode(04600));
    fs.setxattr(attr("k").inode(), "user.note", new byte[] {1}, false, false);
    put("k", "new");
    s3.copyObject(b ->
        b.sourceBucket(bucket)
            .sourceKey("k")
            .destinationBucket(bucket)
            .destinationKey("k")
            .metadataDirective("REPLACE"));
    versioning("Enabled");
    put("k", "x".repeat(3 << 20));
    Attr file = attr("k");
    assertEquals(List.of(1000, 1001, 0600), List.of(file.uid(), file.gid(), file.mode()));
    assertArrayEquals(new byte[] {1}, fs.getxattr(file.inode(), "user.note"));
  }

  @Test
  void newBucketsAndObjectsArePrivateAsFiles() throws IOException {
    put("d/k", "text");
    long shared = fs.mknod(Attr.ROOT, "shared", 0644, "").inode();
    fs.cloneFile(shared, attr("").inode(), "file", StageOptions.DEFAULT);
    assertEquals(List.of(0711, 0711, 0600, 0600), modes("", "d", "d/k", "file"));

    String source = bucket;
    bucket += "-open";
    fs.mkdirs("/buckets/" + bucket, 0755);
    s3.copyObject(b ->
        b.sourceBucket(source).sourceKey("d/k").destinationBucket(bucket).destinationKey("d/copy"));
    assertEquals(List.of(0755, 0711, 0600), modes("", "d", "d/copy"));
    fs.setxattr(attr("").inode(), Acl.DEFAULT, Acl.of(0750).toBytes(), false, false);
    put("e/k", "text");
    assertEquals(List.of(0750, 0640), modes("e", "e/k"));
  }

  private List<Integer> modes(String... keys) throws IOException {
    List<Integer> modes = new ArrayList<>();
    for (String key : keys) {
      modes.add(attr(key).mode());
    }
    return modes;
  }

  @Test
  void editedFileLosesItsUserMetadataAndKeepsItsType() throws IOException {
    s3.putObject(
        b -> b.bucket(bucket).key("k").contentType("text/csv").metadata(Map.of("md5", "old")),
        RequestBody.fromString("text"));
    fs.truncate(attr("k").inode(), 2);
    var head = s3.headObject(b -> b.bucket(bucket).key("k"));
    assertEquals(Map.of(), head.metadata());
    assertEquals("text/csv", head.contentType());
  }

  @Test
  void directoriesWithoutObjectsAreNoPrefixesAndBlockNoKey() throws IOException {
    fs.mkdirs("/buckets/" + bucket + "/a/b/c", 0755);
    fs.mkdirs("/buckets/" + bucket + "/d/empty", 0755);
    put("d/full/k", "text");
    assertEquals(
        List.of("d/"),
        s3.listObjects(b -> b.bucket(bucket).delimiter("/")).commonPrefixes().stream()
            .map(CommonPrefix::prefix)
            .toList());
    put("a", "text");
    fails("KeyConflict", () -> put("d", "text"));
    assertTrue(attr("d/empty").isDirectory());
  }

  @Test
  void onlyOneConditionalDeletionWins() {
    put("k", "text");
    Executable claim = () -> s3.deleteObject(b -> b.bucket(bucket).key("k").ifMatch("*"));
    s3.deleteObject(b -> b.bucket(bucket).key("k").ifMatch("*"));
    fails("NoSuchKey", claim);
  }

  @Test
  void version1ListingEscapesItsPrefix() {
    assertEquals(
        "a+100%",
        s3.listObjects(b -> b.bucket(bucket).prefix("a+100%").encodingType("url")).prefix());
  }

  @Test
  void unimplementedSubresourceIsRefused() {
    put("k", "text");
    fails(
        "NotImplemented",
        () ->
            s3.getObjectAsBytes(b ->
                b.bucket(bucket)
                    .key("k")
                    .overrideConfiguration(o -> o.putRawQueryParameter("annotation", ""))));
  }
}
