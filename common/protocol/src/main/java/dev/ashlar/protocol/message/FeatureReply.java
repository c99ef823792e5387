package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Replies to {@link FeatureRequest}. */
public sealed interface FeatureReply extends MasterReply.Content {
  /** During a migration, the remaining chunks are counted up to this number. */
  int MAX_COUNTED = 100_000;

  /**
   * @param level the cluster's level; all its features work even while {@code migrating}
   * @param supported the highest level that the leading master supports
   * @param unmigratedChunks always 0, because masters migrate before they serve
   */
  @Tag(1080)
  record Features(int level, int supported, boolean migrating, long unmigratedChunks)
      implements FeatureReply {}
}
