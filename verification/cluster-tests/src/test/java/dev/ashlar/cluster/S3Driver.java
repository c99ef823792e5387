package dev.ashlar.cluster;

import dev.ashlar.cluster.TreeOperation.Kind;
import java.io.IOException;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.NullMarked;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** Drives an S3 gateway with the AWS SDK. */
@NullMarked
record S3Driver(S3Client s3) implements TreeDriver {
  @Override
  public Set<Kind> kinds() {
    return EnumSet.of(
        Kind.READ,
        Kind.MKDIR,
        Kind.PUT_OBJECT,
        Kind.PUT_BELOW,
        Kind.CLONE,
        Kind.DELETE_OBJECT,
        Kind.PRUNE);
  }

  @Override
  public void apply(TreeOperation op) throws IOException {
    String key = op.path().substring(1);
    try {
      switch (op.kind()) {
        case READ -> read(op.path());
        case MKDIR -> s3.putObject(b -> b.bucket(BUCKET).key(key + "/"), RequestBody.empty());
        case PUT_OBJECT, PUT_BELOW ->
            s3.putObject(b -> b.bucket(BUCKET).key(key), RequestBody.fromBytes(op.data()));
        case CLONE ->
            s3.copyObject(b ->
                b.sourceBucket(BUCKET)
                    .sourceKey(key)
                    .destinationBucket(BUCKET)
                    .destinationKey(op.target().substring(1)));
        case DELETE_OBJECT, PRUNE -> s3.deleteObject(b -> b.bucket(BUCKET).key(key));
        default -> throw new AssertionError(op);
      }
    } catch (S3Exception e) {
      if (e.statusCode() >= 500) {
        throw e; // a failure, not a refusal
      }
      throw new IOException(e);
    }
  }

  @Override
  public Map<String, Long> list(String directory) {
    String prefix = (directory + "/").substring(1);
    ListObjectsV2Response page =
        s3.listObjectsV2(b -> b.bucket(BUCKET).prefix(prefix).delimiter("/"));
    Map<String, Long> sizes = new TreeMap<>();
    page.contents().forEach(object -> sizes.put("/" + object.key(), object.size()));
    sizes.remove("/" + prefix);
    for (CommonPrefix common : page.commonPrefixes()) {
      String below = TreeModel.parent("/" + common.prefix());
      sizes.put(below, NO_SIZE);
      sizes.putAll(list(below));
    }
    return sizes;
  }

  @Override
  public byte[] read(String path) {
    return s3.getObjectAsBytes(b -> b.bucket(BUCKET).key(path.substring(1))).asByteArray();
  }

  @Override
  public void close() {
    s3.close();
  }
}
