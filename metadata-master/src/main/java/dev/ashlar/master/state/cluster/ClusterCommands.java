package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.master.state.table.Rows.TokenKeyRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.List;

/**
 * Applies the leader's commands that initialize the cluster and register servers, disks and keys.
 */
public record ClusterCommands(Changes c) {
  public void init(ContentLogCommand.InitAtLevel m) {
    if (c.cluster().cluster() == 0) {
      init(m.init());
      c.raiseLevel(m.level());
    }
  }

  public void init(LogCommand.InitCluster m) {
    ClusterRow row = c.cluster();
    if (row.cluster() != 0) {
      return;
    }
    if (m.cluster() == 0) {
      throw new Refusal(ErrorCode.INVALID, "A cluster id must not be 0");
    }
    String policy = defaultPolicy(m.policy());
    c.counters().name(m.cluster(), policy);
    Attr root = Attrs.fresh(Attr.ROOT, FileType.DIRECTORY, 0755, 0, 0, 2, 0, "", c.nowNs());
    c.putInode(new InodeRow(root, 0, "", ""));
    c.counters().countNames(0, 1);
    addTokenKey(new LogCommand.AddTokenKey(m.keyId(), m.secret()));
  }

  private static String defaultPolicy(String text) {
    Policy policy = Inodes.policy(text);
    if (policy.ssd()) {
      throw new Refusal(ErrorCode.INVALID, Policies.noSsdDefault(policy));
    }
    return policy.toString();
  }

  public void registerServer(LogCommand.RegisterServer m) {
    Inodes.validName(c, m.server());
    c.put(
        Table.SERVERS.key(m.server()),
        new ServerRow(m.server(), m.address(), m.domain(), m.startedMs()));
  }

  public void registerDisk(LogCommand.RegisterDisk m) {
    if (m.disk() == 0) {
      throw new Refusal(ErrorCode.INVALID, "A disk id must not be 0");
    }
    DiskRow known = c.disk(m.disk());
    DiskState state = known == null ? DiskState.UP : known.state();
    boolean ssd = known == null ? m.ssd() : known.ssd();
    c.put(
        Table.DISKS.key(m.disk()),
        new DiskRow(m.disk(), m.server(), m.path(), m.domain(), m.capacityBytes(), state, ssd));
  }

  public void setDiskState(LogCommand.SetDiskState m) {
    DiskRow d = c.disk(m.disk());
    if (d == null) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, "No disk " + Long.toHexString(m.disk()) + " is registered");
    }
    c.put(
        Table.DISKS.key(m.disk()),
        new DiskRow(
            d.id(), d.server(), d.path(), d.domain(), d.capacityBytes(), m.state(), d.ssd()));
  }

  public void updateLedger(LogCommand.UpdateLedger m) {
    m.rows().forEach(row -> c.put(Table.DISK_LEDGER.key(row.disk()), row));
    for (long disk : m.removed()) {
      c.delete(Table.DISK_LEDGER.key(disk));
      c.delete(Table.DISK_REPAIRS.key(disk));
      c.delete(Table.DISK_ERRORS.key(disk));
      c.delete(Table.SMART_ACCEPTANCES.key(disk));
    }
  }

  public void setPeakCapacity(LogCommand.SetPeakCapacity m) {
    c.put(Table.PEAK_CAPACITY.key(), m.peak());
  }

  public void addTokenKey(LogCommand.AddTokenKey m) {
    List<Tables.Found<TokenKeyRow>> kept = c.all(TokenKeyRow.class, Table.TOKEN_KEYS.key());
    if (m.id() < 1 || kept.stream().anyMatch(k -> k.row().id() >= m.id())) {
      return;
    }
    c.put(Table.TOKEN_KEYS.key(m.id()), new TokenKeyRow(m.id(), m.secret()));
    for (int i = 0; i <= kept.size() - LogCommand.KEPT_KEYS; i++) {
      c.delete(kept.get(i).key());
    }
  }

  public void setPolicy(LogCommand.SetPolicy m) {
    String policy = defaultPolicy(m.policy());
    c.counters().name(c.cluster().cluster(), policy);
  }
}
