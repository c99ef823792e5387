package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Rows.ClusterRow;

/** The changes of one command to the cluster row: the ids that it takes, and the totals. */
public final class ClusterCounters {
  private final ClusterRow before;
  private final long timeNs;
  private long cluster;
  private String policy;

  // The differences from the row before the command.
  private long inodeIds;
  private long chunkIds;
  private long epochs;
  private long groupIds;
  private long files;
  private long directories;
  private long dataBytes;
  private long chunks;
  private long deletions;

  /** The number that {@link #nextInode} returns next, or 0 for a new one. */
  private long delegatedInode;

  public ClusterCounters(ClusterRow before, long timeNs) {
    this.before = before;
    this.timeNs = timeNs;
    cluster = before.cluster();
    policy = before.policy();
  }

  public ClusterRow row() {
    return new ClusterRow(
        cluster,
        policy,
        timeNs,
        before.nextInode() + inodeIds,
        before.nextChunk() + chunkIds,
        before.nextEpoch() + epochs,
        before.nextGroup() + groupIds,
        before.files() + files,
        before.directories() + directories,
        before.dataBytes() + dataBytes,
        before.chunks() + chunks,
        before.deletions() + deletions);
  }

  public void name(long id, String defaultPolicy) {
    cluster = id;
    policy = defaultPolicy;
  }

  public long nextInode() {
    long id = delegatedInode;
    delegatedInode = 0;
    return id != 0 ? id : reserveInodes(1);
  }

  void delegateInode(long inode) {
    delegatedInode = inode;
  }

  /** Returns the first of {@code count} unused inode numbers. */
  public long reserveInodes(int count) {
    inodeIds += count;
    return before.nextInode() + inodeIds - count;
  }

  public long nextChunk() {
    return before.nextChunk() + chunkIds++;
  }

  public long nextEpoch() {
    return before.nextEpoch() + epochs++;
  }

  public long nextGroup() {
    return before.nextGroup() + groupIds++;
  }

  /** Leaves this many inode numbers, chunk ids and epochs unused. */
  public void skipIds(long count) {
    inodeIds += count;
    chunkIds += count;
    epochs += count;
  }

  public void countNames(int moreFiles, int moreDirectories) {
    files += moreFiles;
    directories += moreDirectories;
  }

  public void countData(long bytes, int moreChunks) {
    dataBytes += bytes;
    chunks += moreChunks;
  }

  public void countDeletions(int more) {
    deletions += more;
  }
}
