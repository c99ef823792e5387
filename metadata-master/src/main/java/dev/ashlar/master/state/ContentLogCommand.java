package dev.ashlar.master.state;

import dev.ashlar.protocol.message.Tag;

/** The leader's commands on the feature level and on extent maps. */
public sealed interface ContentLogCommand extends LogCommand.Content {
  /** Creates a cluster at a feature level. Does nothing if the cluster exists. */
  @Tag(1000)
  record InitAtLevel(LogCommand.InitCluster init, int level) implements ContentLogCommand {}

  /** Raises the feature level. The leader has checked that every server supports it. */
  @Tag(1001)
  record RaiseLevel(int level) implements ContentLogCommand {}
}
