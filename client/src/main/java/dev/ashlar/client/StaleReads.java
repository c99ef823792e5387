package dev.ashlar.client;

import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.StaleRequest;
import java.util.Iterator;

/**
 * Queries that the first reachable master answers from its own copy of the metadata, even without a
 * quorum. An answer may be arbitrarily old, and older than the previous one. Thread-safe.
 */
public final class StaleReads {
  private final MasterClient masters;

  /** Uses a client's connection. */
  public StaleReads(AshlarFileSystem fs) {
    this.masters = fs.services().masters();
  }

  /** See {@link AshlarFileSystem#resolve(String, boolean)}. */
  public MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException {
    return masters.query(
        new StaleRequest.StaleResolve(new MasterRequest.Resolve(path, followLast)),
        MasterReply.Resolved.class);
  }

  /** See {@link AshlarFileSystem#lookup}. */
  public Attr lookup(long parent, String name) throws AshlarException {
    return masters.attr(new StaleRequest.StaleLookup(new MasterRequest.Lookup(parent, name)));
  }

  /** See {@link AshlarFileSystem#getattr}. */
  public Attr getattr(long inode) throws AshlarException {
    return masters.attr(new StaleRequest.StaleGetAttr(new MasterRequest.GetAttr(inode)));
  }

  /** See {@link AshlarFileSystem#readdir}. */
  public MasterReply.Entries readdir(long inode, String after, int limit) throws AshlarException {
    return masters.query(
        new StaleRequest.StaleReadDir(new MasterRequest.ReadDir(inode, after, limit)),
        MasterReply.Entries.class);
  }

  /** See {@link AshlarFileSystem#list}. */
  public Iterator<MasterReply.Entry> list(long inode) {
    return new DirectoryCursor(after -> readdir(inode, after, DirectoryCursor.PAGE)).unchecked();
  }

  /** See {@link AshlarFileSystem#readlink}. */
  public String readlink(long inode) throws AshlarException {
    return masters
        .query(
            new StaleRequest.StaleReadLink(new MasterRequest.ReadLink(inode)),
            MasterReply.Text.class)
        .text();
  }
}
