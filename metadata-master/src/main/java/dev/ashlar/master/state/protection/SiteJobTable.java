package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.SiteJob;
import java.util.List;

/** Stores the replication jobs that cover several directories and volumes. */
public final class SiteJobTable {
  private static final int MAX_JOBS = 16;
  private static final int MAX_BYTES = 256 << 10;

  private SiteJobTable() {}

  public static List<SiteJob> all(Tables t) {
    return t.rows(SiteJob.class, Table.SITE_JOBS.key());
  }

  public static void put(Changes c, SiteJob job) {
    byte[] key = key(job.name());
    SiteJob stored = c.get(SiteJob.class, key);
    if ((stored == null ? 0 : stored.revision()) != job.revision()) {
      throw new Refusal(
          ErrorCode.CONFLICT, "Another command has changed job " + job.name() + ": try again");
    }
    if (RecordCodec.encode(job).length > MAX_BYTES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "Job " + job.name() + " has too many volumes and directories: divide it by --prefix");
    }
    if (stored == null && c.keys(Table.SITE_JOBS.key(), MAX_JOBS).size() == MAX_JOBS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "A cluster has at most " + MAX_JOBS + " such jobs: end one first");
    }
    c.put(key, job.revised());
  }

  public static void remove(Changes c, String name) {
    c.delete(key(name));
  }

  private static byte[] key(String name) {
    if (!SiteJob.NAME.matcher(name).matches()) {
      throw new Refusal(
          ErrorCode.INVALID, "The name of a job has up to 64 letters, digits and . _ -");
    }
    return Table.SITE_JOBS.key(name);
  }
}
