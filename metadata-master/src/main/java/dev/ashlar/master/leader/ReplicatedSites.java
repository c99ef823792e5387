package dev.ashlar.master.leader;

import dev.ashlar.master.disks.DiskAdmission;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.DiskSite;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Stores the disk last seen at each server path in the replicated state. */
record ReplicatedSites(Metadata metadata, Consumer<LogCommand> proposer)
    implements DiskAdmission.SiteStore {
  @Override
  public @Nullable DiskSite get(String server, String path) {
    return metadata.read(t -> t.get(DiskSite.class, DiskSite.key(server, path)));
  }

  @Override
  public void put(DiskSite site) {
    proposer.accept(new LogCommand.SetDiskSite(site));
  }
}
