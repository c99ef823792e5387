package dev.ashlar.replication.directory;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.World;

/** A {@link Replica} that is a directory, and so has settings and object locks to copy too. */
public interface ReplicatedDirectory extends Replica {
  /** The directory's cluster. */
  AshlarFileSystem fs();

  /** The source of time and of threads. */
  World world();

  /** The absolute path of the directory, which may not exist yet. */
  String path();
}
