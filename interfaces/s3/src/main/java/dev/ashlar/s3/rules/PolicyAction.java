package dev.ashlar.s3.rules;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The actions that a {@link BucketPolicy} can allow. None implies another. */
public enum PolicyAction {
  GET_OBJECT("s3:GetObject"),
  GET_OBJECT_VERSION("s3:GetObjectVersion"),
  GET_OBJECT_ACL("s3:GetObjectAcl"),
  GET_OBJECT_VERSION_ACL("s3:GetObjectVersionAcl"),
  GET_OBJECT_ATTRIBUTES("s3:GetObjectAttributes"),
  GET_OBJECT_VERSION_ATTRIBUTES("s3:GetObjectVersionAttributes"),
  GET_OBJECT_TAGGING("s3:GetObjectTagging"),
  GET_OBJECT_VERSION_TAGGING("s3:GetObjectVersionTagging"),
  LIST_BUCKET("s3:ListBucket"),
  LIST_BUCKET_VERSIONS("s3:ListBucketVersions"),
  GET_BUCKET_LOCATION("s3:GetBucketLocation"),
  GET_BUCKET_VERSIONING("s3:GetBucketVersioning");

  private final String text;

  PolicyAction(String text) {
    this.text = text;
  }

  static @Nullable PolicyAction named(String text) {
    return Stream.of(values()).filter(action -> action.text.equals(text)).findAny().orElse(null);
  }

  /** Whether its resource is the bucket, and not objects. */
  boolean isOnBucket() {
    return !text.startsWith("s3:GetObject");
  }

  boolean lists() {
    return this == LIST_BUCKET || this == LIST_BUCKET_VERSIONS;
  }

  @Override
  public String toString() {
    return text;
  }
}
