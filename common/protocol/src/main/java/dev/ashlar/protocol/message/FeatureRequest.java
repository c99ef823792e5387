package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;

/** Requests about the {@link dev.ashlar.protocol.FeatureLevel}. */
public sealed interface FeatureRequest extends MasterRequest.Content {
  /** Answered by {@link FeatureReply.Features}. */
  @Tag(1030)
  @Needs(Privilege.ANY)
  record GetFeatures() implements FeatureRequest {}

  /**
   * Raises the level to the leader's highest if every master and chunk server supports it. Can be
   * repeated. Answered by {@link FeatureReply.Features}.
   *
   * @param ignoredServers chunk servers that are gone for good and need not report
   */
  @Tag(1031)
  @Needs(Privilege.ADMIN)
  record Upgrade(List<String> ignoredServers) implements FeatureRequest {}
}
