package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ReplicaRow;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The rows and log entries of feature level 7 for roles and for the jobs of a site. */
final class ReplicaFormatsTest {
  private static final String STORED_JOB =
      "4c0473697465020204060a686f7374313a37343230170c01052f686f6d650102766d01080104010238640114000a020c052f686f6d65000272310c000a0003766d310272320e1001034b455901";
  private static final SiteJob JOB =
      new SiteJob(
          "site",
          1,
          Role.PROMOTED,
          2,
          3,
          "host1:7420",
          new SiteJob.Settings(
              new SiteJob.Scope(List.of("/home"), true, "vm", true), 4, 2, "8d", 10L, null),
          5,
          List.of(
              new SiteJob.Member("/home", "", "r1", 6, 0),
              new SiteJob.Member("", "vm1", "r2", 7, 8)),
          List.of("KEY"),
          true);

  @Test
  void rowsKeepTheirMeaning() {
    assertAll(
        () -> assertRow(STORED_JOB, JOB),
        () ->
            assertRow(
                "1b0306766d31407232107265706c69636174696f6e2d746f2d311201",
                new ReplicaRow(Role.DEMOTED, "vm1@r2", "replication-to-1", 9, true)));
  }

  @Test
  void entriesKeepTheirMeaning() {
    var snapshot = new TreeCommand.CreateSnapshot(1, "r1", 2, true, 0);
    var freeze =
        new ExtentCommand.Freeze(3, 4, 5, List.of(new ExtentCommand.Freeze.File(6, "vm1@r2")));
    assertAll(
        () -> assertEntry("d42f0802027231036a6f62", new TreeCommand.Demote(1, "r1", "job")),
        () -> assertEntry("d52f0402027231", new TreeCommand.Reinstate(1, "r1")),
        () ->
            assertEntry(
                "d62f18010702027231040100010d06080a01080c06766d31407232",
                new TreeCommand.CreateSnapshotSet(List.of(snapshot), List.of(freeze))),
        () -> assertEntry("d72f4d" + STORED_JOB, new TreeCommand.PutSiteJob(JOB)),
        () -> assertEntry("d82f050473697465", new TreeCommand.RemoveSiteJob("site")));
  }

  @Test
  void holdHasTheNoteOfItsJobOnlyIfThereIsOne() {
    JobNote note = new JobNote(new JobNote.Job("a", 2, "8d", 3, true, 4), null, 5, "p");
    assertAll(
        () -> assertRow("050168016e00", new ProtectionRow.Hold("h", "n", 0, null)),
        () ->
            assertRow(
                "150168016e00010e09016104023864060108000a0170",
                new ProtectionRow.Hold("h", "n", 0, note)),
        () ->
            assertEntry("862006020172016800", new TreeCommand.HoldSnapshot(1, "r", "h", "", null)),
        () ->
            assertEntry(
                "862016020172016800010e09016104023864060108000a0170",
                new TreeCommand.HoldSnapshot(1, "r", "h", "", note)));
  }

  private static void assertRow(String hex, Record row) throws DecodeException {
    assertEquals(hex, HexFormat.of().formatHex(RecordCodec.encode(row)));
    assertEquals(row, RecordCodec.decode(row.getClass(), HexFormat.of().parseHex(hex)));
  }

  private static void assertEntry(String hex, Record command) throws DecodeException {
    assertEquals(hex, HexFormat.of().formatHex(RecordCodec.encodeTagged(command)));
    assertEquals(command, RecordCodec.decodeTagged(Command.class, HexFormat.of().parseHex(hex)));
  }
}
