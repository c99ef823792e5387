package dev.ashlar.protocol.message;

import org.jspecify.annotations.Nullable;

/**
 * The state of one member of a replication job. Each side stores it in the hold of its last round.
 * Fields may only be appended.
 *
 * @param reverse the job in the other direction that this one has replaced, if any
 * @param takenMs when the source took the snapshot, by its own clock; only for people
 * @param peer names the other side for people
 */
public record JobNote(Job job, @Nullable Job reverse, long takenMs, String peer) {
  /**
   * A job and the history that its copy keeps.
   *
   * @param id the id in the names of its rounds
   * @param keep the number of newest rounds
   * @param retain the older rounds, in the syntax of {@code --retain}
   * @param lockMs how long snapshots on the copy are locked, or 0
   * @param withSnapshots whether the source's own snapshots are sent too
   * @param everyMs the interval of the rounds, or 0
   */
  public record Job(
      String id, int keep, String retain, long lockMs, boolean withSnapshots, long everyMs) {}
}
