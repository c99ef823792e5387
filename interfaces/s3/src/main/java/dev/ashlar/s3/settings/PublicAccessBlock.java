package dev.ashlar.s3.settings;

import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Stores and returns the public access block of buckets, which {@link PublicAccess} enforces. */
public record PublicAccessBlock(Storage storage) {
  public static final String BLOCK_ACLS = "BlockPublicAcls";
  static final String IGNORE_ACLS = "IgnorePublicAcls";
  static final String BLOCK_POLICY = "BlockPublicPolicy";
  static final String RESTRICT_BUCKETS = "RestrictPublicBuckets";

  private static final List<String> SETTINGS =
      List.of(BLOCK_ACLS, IGNORE_ACLS, BLOCK_POLICY, RESTRICT_BUCKETS);
  private static final String ROOT = "PublicAccessBlockConfiguration";

  static boolean has(ObjectReply.@Nullable Node bucket, String setting) {
    return bucket != null
        && "true".equals(Xattrs.read(bucket, Xattrs.PUBLIC_ACCESS_BLOCK).get(setting));
  }

  public void get(Call call) throws IOException {
    ObjectReply.Node bucket = storage.require(call, List.of(Xattrs.PUBLIC_ACCESS_BLOCK)).node();
    if (bucket.xattr(Xattrs.PUBLIC_ACCESS_BLOCK) == null) {
      throw S3Error.NO_SUCH_PUBLIC_ACCESS_BLOCK.because("The bucket has no public access block");
    }
    XmlWriter xml = new XmlWriter(ROOT);
    SETTINGS.forEach(setting -> xml.add(setting, has(bucket, setting)));
    call.response().send(xml);
  }

  public void put(Call call) throws IOException {
    Map<String, String> values = new TreeMap<>();
    SETTINGS.forEach(setting -> values.put(setting, "false"));
    for (XmlElement given : call.document(ROOT, Call.SMALL_DOCUMENT_BYTES).children()) {
      String value = given.text().strip();
      if (values.put(given.name(), value) == null || !value.matches("true|false")) {
        throw S3Error.MALFORMED_XML.because(ROOT + " takes true or false for " + SETTINGS);
      }
    }
    store(call, Xattrs.encode(values));
    call.response().send(200);
  }

  public void delete(Call call) throws IOException {
    store(call, null);
    call.response().send(204);
  }

  private void store(Call call, byte @Nullable [] value) throws IOException {
    storage.setXattr(
        call, storage.bucket(call.request().bucket()), Xattrs.PUBLIC_ACCESS_BLOCK, value);
  }
}
