package dev.ashlar.s3.settings;

import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.StoredObject;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The tags of objects and buckets. */
public record Tags(Storage storage) {
  public static final int MAX_OF_OBJECT = 10;

  private static final int MAX_OF_BUCKET = 50;
  private static final int MAX_KEY_LENGTH = 128;
  private static final int MAX_VALUE_LENGTH = 256;

  public void get(Call call) throws IOException {
    Map<String, String> tags = Xattrs.read(find(call).node(), Xattrs.TAGS);
    if (tags.isEmpty() && call.request().key().isEmpty()) {
      throw S3Error.NO_SUCH_TAG_SET.because("The bucket has no tags");
    }
    XmlWriter xml = new XmlWriter("Tagging").start("TagSet");
    tags.forEach((key, value) ->
        xml.start("Tag").addDisplayed("Key", key).addDisplayed("Value", value).end());
    call.response().send(xml);
  }

  public void put(Call call) throws IOException {
    boolean ofBucket = call.request().key().isEmpty();
    Map<String, String> tags =
        parse(
            call.document("Tagging", Call.SMALL_DOCUMENT_BYTES),
            ofBucket ? MAX_OF_BUCKET : MAX_OF_OBJECT);
    storage.setXattr(find(call).attr().inode(), Xattrs.TAGS, Xattrs.encode(tags));
    call.response().send(ofBucket ? 204 : 200);
  }

  public void delete(Call call) throws IOException {
    storage.setXattr(find(call).attr().inode(), Xattrs.TAGS, null);
    call.response().send(204);
  }

  private StoredObject find(Call call) throws IOException {
    return storage.require(call, List.of(Xattrs.TAGS));
  }

  public static Map<String, String> parse(XmlElement tagging, int max) throws S3Exception {
    var _ = tagging.required("TagSet");
    Map<String, String> tags = new TreeMap<>();
    for (XmlElement tag : tagging.all("TagSet").getFirst().all("Tag")) {
      if (tags.put(tag.required("Key"), tag.required("Value")) != null) {
        throw S3Error.INVALID_TAG.because("Two tags have the same key");
      }
    }
    return checked(tags, max);
  }

  public static Map<String, String> checked(Map<String, String> tags, int max) throws S3Exception {
    if (tags.size() > max
        || tags.entrySet().stream()
            .anyMatch(tag ->
                tag.getKey().isEmpty()
                    || tag.getKey().length() > MAX_KEY_LENGTH
                    || tag.getValue().length() > MAX_VALUE_LENGTH)) {
      throw S3Error.INVALID_TAG.because(
          "There can be "
              + max
              + " tags, with keys of 1 to "
              + MAX_KEY_LENGTH
              + " and values of up to "
              + MAX_VALUE_LENGTH
              + " characters");
    }
    return tags;
  }
}
