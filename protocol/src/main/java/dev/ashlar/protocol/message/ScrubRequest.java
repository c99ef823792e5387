package dev.ashlar.protocol.message;

/** Requests to the leader about scrubbing. */
public sealed interface ScrubRequest extends MasterRequest.Scrub {
  /** Has every disk scrubbed at full speed. Answered by {@link ScrubReply.Status}. */
  @Tag(1300)
  record Start() implements ScrubRequest {}

  /** Answered by {@link ScrubReply.Status}. */
  @Tag(1301)
  record GetProgress() implements ScrubRequest {}

  /** From a chunk server. Answered by {@link ScrubReply.Located}. */
  @Tag(1302)
  record Locate(long group, long chunk) implements ScrubRequest {}
}
