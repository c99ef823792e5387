package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AttrChange;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.replication.Restorer;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

class S3VersionsTest extends S3Fixture {
  /** No key is a directory of another, and they straddle the slash and the reserved names. */
  private static final List<String> KEYS =
      List.of("-", "a-b", "a.b", "a/x", "a/y/z", "a/y-", "a0", "b/-/c", "b/c-d", "c");

  /** A delete marker has no text. */
  private record Version(String id, String text) {}

  @Test
  void randomOperationsMatchAModel() {
    Random random = Seed.random();
    SortedMap<String, List<Version>> model = new TreeMap<>();
    String status = "";
    for (int step = 0; step < Seed.rounds(60); step++) {
      if (step % 18 == 6) {
        status = status.equals("Enabled") ? "Suspended" : "Enabled";
        versioning(status);
      }
      String key = KEYS.get(random.nextInt(KEYS.size()));
      List<Version> versions = model.computeIfAbsent(key, _ -> new ArrayList<>());
      int action = random.nextInt(10);
      if (action < 3 && !versions.isEmpty()) {
        delete(key, versions.remove(random.nextInt(versions.size())).id);
      } else {
        String text = action < 5 ? null : "text " + step;
        String id = text == null ? delete(key, null) : put(key, text);
        if (!status.equals("Enabled")) {
          versions.removeIf(version -> version.id.equals("null"));
        }
        if (text != null || !status.isEmpty()) {
          versions.addFirst(new Version(id == null ? "null" : id, text));
        }
      }
      checkReads(key, versions);
      if (step % 8 == 0) {
        checkListings(
            model,
            List.of("", "a", "a/", "b/").get(random.nextInt(4)),
            List.of("", "/", "-").get(random.nextInt(3)),
            List.of(1, 2, 5, 1000).get(random.nextInt(4)));
      }
    }
    fails("BucketNotEmpty", () -> s3.deleteBucket(b -> b.bucket(bucket)));
    List<ObjectIdentifier> all = new ArrayList<>();
    model.forEach((key, versions) ->
        versions.forEach(
            version -> all.add(ObjectIdentifier.builder().key(key).versionId(version.id).build())));
    assertEquals(
        List.of(), s3.deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(all))).errors());
    s3.deleteBucket(b -> b.bucket(bucket));
  }

  private void checkReads(String key, List<Version> versions) {
    if (versions.isEmpty() || versions.getFirst().text == null) {
      fails("NoSuchKey", () -> get(key, null));
    } else {
      assertEquals(versions.getFirst().text, get(key, null));
    }
    if (!versions.isEmpty() && versions.getLast().text != null) {
      assertEquals(versions.getLast().text, get(key, versions.getLast().id));
    }
  }

  private void checkListings(
      SortedMap<String, List<Version>> model, String prefix, String delimiter, int pageSize) {
    List<String> data = new ArrayList<>();
    List<String> markers = new ArrayList<>();
    Set<String> prefixes = new TreeSet<>();
    Set<String> current = new TreeSet<>();
    model.forEach((key, versions) -> {
      int cut = delimiter.isEmpty() ? -1 : key.indexOf(delimiter, prefix.length());
      for (int i = 0; key.startsWith(prefix) && i < versions.size(); i++) {
        Version version = versions.get(i);
        if (cut >= 0) {
          prefixes.add(key.substring(0, cut + 1));
        } else {
          (version.text == null ? markers : data).add(key + " " + version.id + " " + (i == 0));
        }
        if (i == 0 && version.text != null) {
          current.add(cut < 0 ? key : key.substring(0, cut + 1));
        }
      }
    });
    var pages =
        s3
            .listObjectVersionsPaginator(
                b -> b.bucket(bucket).prefix(prefix).delimiter(delimiter).maxKeys(pageSize))
            .stream()
            .toList();
    assertEquals(
        data,
        pages.stream()
            .flatMap(page -> page.versions().stream())
            .map(v -> v.key() + " " + v.versionId() + " " + v.isLatest())
            .toList());
    assertEquals(
        markers,
        pages.stream()
            .flatMap(page -> page.deleteMarkers().stream())
            .map(v -> v.key() + " " + v.versionId() + " " + v.isLatest())
            .toList());
    assertEquals(
        List.copyOf(prefixes),
        pages.stream()
            .flatMap(page -> page.commonPrefixes().stream())
            .map(CommonPrefix::prefix)
            .toList());
    assertEquals(
        List.copyOf(current),
        s3
            .listObjectsV2Paginator(
                b -> b.bucket(bucket).prefix(prefix).delimiter(delimiter).maxKeys(pageSize))
            .stream()
            .flatMap(page ->
                Stream.concat(
                    page.contents().stream().map(S3Object::key),
                    page.commonPrefixes().stream().map(CommonPrefix::prefix)))
            .sorted()
            .toList());
  }

  @Test
  void copiesUploadsAndLargeObjectsGetVersions() {
    versioning("Enabled");
    String large = "x".repeat(3 << 20);
    String first = put("k", large);
    String upload = s3.createMultipartUpload(b -> b.bucket(bucket).key("k")).uploadId();
    String etag =
        s3.uploadPart(
                b -> b.bucket(bucket).key("k").uploadId(upload).partNumber(1),
                RequestBody.fromString("parts"))
            .eTag();
    var completed =
        s3.completeMultipartUpload(b ->
            b.bucket(bucket)
                .key("k")
                .uploadId(upload)
                .multipartUpload(
                    m -> m.parts(CompletedPart.builder().partNumber(1).eTag(etag).build())));
    assertTrue(completed.location().startsWith("http://127.0.0.1:"), completed.location());
    var copy =
        s3.copyObject(b ->
            b.sourceBucket(bucket)
                .sourceKey("k")
                .sourceVersionId(first)
                .destinationBucket(bucket)
                .destinationKey("k"));
    assertEquals(first, copy.copySourceVersionId());
    assertEquals("parts", get("k", completed.versionId()));
    assertEquals(large, get("k", copy.versionId()));
    assertEquals(large, get("k", first));
  }

  @Test
  void oldVersionsCountInQuotasAndAreInSnapshots() throws IOException {
    versioning("Enabled");
    fs.quotas().set(attr("").inode(), 2_500, 0);
    String first = put("k", "1".repeat(1_000));
    put("k", "2".repeat(1_000));
    fails("QuotaExceeded", () -> put("k", "3".repeat(1_000)));
    fs.snapshots().create(attr("").inode(), "s");
    delete("k", first);
    put("k", "3".repeat(1_000));
    fails("NoSuchVersion", () -> get("k", first));
    assertEquals("1".repeat(1_000), get(".snapshots/s/k", first));
  }

  @Test
  void restoreBringsBackOldVersions() throws IOException {
    versioning("Enabled");
    String first = put("k", "first");
    String second = put("k", "second");
    var snapshot = fs.snapshots().create(attr("").inode(), "s");
    delete("k", first);
    String third = put("k", "third");
    String added = put("later", "text");
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(), _ -> {});
    String restored = s3.headObject(b -> b.bucket(bucket).key("k")).versionId();
    assertNotEquals("null", restored);
    var listed = s3.listObjectVersions(b -> b.bucket(bucket));
    assertEquals(
        List.of(restored, third, second, first, added),
        listed.versions().stream().map(v -> v.versionId()).toList());
    assertEquals(
        List.of("later true"),
        listed.deleteMarkers().stream().map(m -> m.key() + " " + m.isLatest()).toList());
    assertEquals("first", get("k", first));
  }

  @Test
  void releasedGatewayCannotSkipVersioning() throws IOException {
    versioning("Enabled");
    String id = put("k", "text");
    assertTrue(fs.objects("/buckets").remove(attr("").inode(), "k", null));
    fails("NoSuchKey", () -> get("k", null));
    assertEquals("text", get("k", id));
    String old = ".s3-versions/k/.s3-version-" + id;
    fails("NoSuchKey", () -> get(old, null));
    // An object that has to be staged is refused one step earlier, and with another code.
    String code =
        assertThrows(S3Exception.class, () -> put(old, "other")).awsErrorDetails().errorCode();
    assertTrue(Set.of("InvalidRequest", "AccessDenied").contains(code), code);
    assertEquals("text", get("k", id));
    fails("InvalidRequest", () -> delete(old, null));
  }

  @Test
  void versionIsNotPromotedOverAnotherKey() {
    versioning("Enabled");
    put("a", "file");
    String marker = delete("a", null);
    String below = put("a/b", "below");
    fails("KeyConflict", () -> delete("a", marker));
    delete("a/b", below);
    delete("a", marker);
    assertEquals("file", get("a", null));
  }

  @Test
  void copyHasTheVersionsAndTheirLocks() throws IOException {
    s3.createBucket(b -> b.bucket(bucket).objectLockEnabledForBucket(true));
    String source = "/buckets/" + bucket;
    String first =
        s3.putObject(
                b -> b.bucket(bucket).key("d/k").objectLockLegalHoldStatus("ON"),
                RequestBody.fromString("1"))
            .versionId();
    Runnable replicate =
        () ->
            cluster
                .run("replicate", source, "--to", cluster.address(), "--as", source + "-copy")
                .mustSucceed();
    replicate.run();
    String second = put("d/k", "2");
    put("gone", "3");
    delete("gone", null);
    replicate.run();
    var expected = s3.listObjectVersions(b -> b.bucket(bucket));
    bucket += "-copy";
    var copied = s3.listObjectVersions(b -> b.bucket(bucket));
    assertEquals(expected.versions(), copied.versions());
    assertEquals(expected.deleteMarkers(), copied.deleteMarkers());
    assertEquals(List.of("1", "2"), List.of(get("d/k", first), get("d/k", second)));
    assertEquals(
        "ON",
        s3.headObject(b -> b.bucket(bucket).key("d/k").versionId(first))
            .objectLockLegalHoldStatusAsString());
  }

  @Test
  void quotaWithinABucketCoversOnlyCurrentVersions() throws IOException {
    versioning("Enabled");
    put("d/k", "123456");
    fs.quotas().set(attr("d").inode(), 10, 2);
    put("d/k", "654321");
    String marker = delete("d/k", null);
    put("d/other", "123456");
    fails("QuotaExceeded", () -> delete("d/k", marker));
  }

  @Test
  void undeletedObjectIsInItsPrivateDirectoryAgain() throws IOException {
    versioning("Enabled");
    put("d/k", "text");
    fs.setattr(attr("d").inode(), AttrChange.NONE.mode(0700));
    delete("d/k", delete("d/k", null));
    assertEquals(0700, attr("d").mode());
  }

  @Test
  void emptyVersionIdIsRefused() {
    put("k", "text");
    fails("InvalidArgument", () -> delete("k", ""));
    fails("InvalidArgument", () -> get("k", ""));
    var unset = ObjectIdentifier.builder().key("k").versionId("").build();
    assertEquals(
        "InvalidArgument",
        s3.deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(unset)))
            .errors()
            .getFirst()
            .code());
    assertEquals("text", get("k", null));
    assertEquals(
        1, s3.listObjectVersions(b -> b.bucket(bucket).versionIdMarker("")).versions().size());
  }

  @Test
  void fileThatIsCopiedFromAnOldVersionIsTheNullVersion() throws IOException {
    versioning("Enabled");
    String first = put("k", "1");
    String second = put("k", "2");
    put("k", "3");
    fs.setxattr(attr("k").inode(), "user.s3.version", first.getBytes(US_ASCII), false, false);
    assertEquals(
        List.of("null", second, first),
        s3.listObjectVersions(b -> b.bucket(bucket)).versions().stream()
            .map(version -> version.versionId())
            .toList());
    assertEquals(List.of("3", "1"), List.of(get("k", "null"), get("k", first)));
  }
}
