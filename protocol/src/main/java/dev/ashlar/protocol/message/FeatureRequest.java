package dev.ashlar.protocol.message;

/** Requests about the {@link dev.ashlar.protocol.FeatureLevel}. */
public sealed interface FeatureRequest extends MasterRequest.Content {
  /** Answered by {@link FeatureReply.Features}. */
  @Tag(1030)
  record GetFeatures() implements FeatureRequest {}
}
