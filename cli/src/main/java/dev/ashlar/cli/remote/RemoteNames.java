package dev.ashlar.cli.remote;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import java.util.Iterator;

/** The queries that listing needs. Thread-safe. */
public interface RemoteNames {
  MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException;

  Iterator<MasterReply.Entry> list(long directory);

  String readlink(long inode) throws AshlarException;
}
