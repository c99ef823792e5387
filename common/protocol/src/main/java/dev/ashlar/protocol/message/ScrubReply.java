package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Answers to a {@link ScrubRequest}. */
public sealed interface ScrubReply extends MasterReply.Scrub {
  /**
   * @param request identifies the latest scrub that an operator started, 0 if none
   */
  @Tag(1350)
  record Status(long request, List<Disk> disks) implements ScrubReply {}

  /**
   * @param report null if the disk is out of service, or its server does not report scrubs
   */
  record Disk(
      long disk, String server, String path, long usedBytes, @Nullable ScrubReport report) {}

  /**
   * @param place the location and read token of the committed version; null if the chunk has none,
   *     and the policy is then empty
   */
  @Tag(1351)
  record Located(String policy, @Nullable ChunkPlace place) implements ScrubReply {}
}
