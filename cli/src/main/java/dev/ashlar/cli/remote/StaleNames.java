package dev.ashlar.cli.remote;

import dev.ashlar.client.StaleReads;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import java.util.Iterator;

/** Answers name queries from any master's own, possibly stale, metadata, without a quorum. */
record StaleNames(StaleReads reads) implements RemoteNames {
  @Override
  public MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException {
    return reads.resolve(path, followLast);
  }

  @Override
  public Iterator<MasterReply.Entry> list(long directory) {
    return reads.list(directory);
  }

  @Override
  public String readlink(long inode) throws AshlarException {
    return reads.readlink(inode);
  }
}
