package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;

/** Queries that any master answers from its own copy of the metadata, even without a quorum. */
public sealed interface StaleRequest extends MasterRequest.Posix {
  MasterRequest query();

  @Tag(1620)
  record StaleResolve(MasterRequest.Resolve query) implements StaleRequest {}

  @Tag(1621)
  record StaleLookup(MasterRequest.Lookup query) implements StaleRequest {}

  @Tag(1622)
  record StaleGetAttr(MasterRequest.GetAttr query) implements StaleRequest {}

  @Tag(1623)
  record StaleReadDir(MasterRequest.ReadDir query) implements StaleRequest {}

  @Tag(1624)
  record StaleReadLink(MasterRequest.ReadLink query) implements StaleRequest {}
}
