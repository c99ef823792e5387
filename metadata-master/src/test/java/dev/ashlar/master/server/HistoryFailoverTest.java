package dev.ashlar.master.server;

import static dev.ashlar.master.history.Points.DAY_MS;
import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three real masters, whose days pass quickly because the fake chunk servers' clocks say so. */
@Tag("extended")
final class HistoryFailoverTest {
  private static final int DAYS = 24;
  private static final int DAILY_BYTES = 8 << 20;

  @TempDir Path dir;
  private TestCluster c;
  private final List<FakeServer> servers =
      List.of(new FakeServer("s1", 101), new FakeServer("s2", 102), new FakeServer("s3", 103));
  private long nowMs = HistoryPeriod.YEAR.stepStartMs(System.currentTimeMillis()) + 2 * DAY_MS;

  @AfterEach
  void stop() {
    c.close();
    assertEquals(List.of(), c.fatal);
  }

  @Test
  void historyAndWarningSurviveTheLossOfTheLeader() throws Exception {
    c = new TestCluster(dir, 3, config -> config);
    await("the disks", () -> space().rawBytes() == 3L << 40);
    long reserve = (space().rawFreeBytes() - space().usableFreeBytes()) / 3;
    servers.forEach(server -> server.freeBytes = reserve + 6L * DAILY_BYTES);
    await("the free space", () -> space().usableFreeBytes() == 18L * DAILY_BYTES);
    await("the first point", () -> points(HistoryPeriod.YEAR).size() == 2);
    TestCluster.Client client = c.new Client(9);
    for (int day = 0; day < DAYS; day++) {
      store(client, "day-" + day);
      c.call(new MonitorRequest.ReportTraffic("s1", 0, DAILY_BYTES, 1000, 0, 0, 4, 10_000));
      nowMs += DAY_MS;
      int ended = day + 1;
      await(
          "the next day",
          () -> busyDays().size() == ended && year().getLast().writes().bytes() == 0);
    }
    await("the warning", this::warns);
    List<HistoryPoint> before = busyDays();

    c.stop(c.leader());
    await("the new leader's warning", this::warns);
    // The last point may have been on its way into the log.
    assertEquals(before.subList(0, DAYS - 1), busyDays().subList(0, DAYS - 1));
    assertEquals(new HistoryPoint.Transfers(DAILY_BYTES, 4, 10_000), before.get(1).writes());
    assertEquals(
        List.of(new HistoryPoint.Holder("files", 2L * DAILY_BYTES)), before.get(1).holders());
    await("the free space", () -> space().usableFreeBytes() == 18L * DAILY_BYTES);
    CapacityForecast forecast =
        ((MonitorReply.Forecasts) c.call(new MonitorRequest.GetForecasts())).forecasts().getFirst();
    assertEquals(DAILY_BYTES, forecast.growthBytesPerDay());
    assertEquals(10, forecast.daysLeft()); // 24 days are used, and 80% of 42 days are 33.6

    // The loss of a disk takes free space away, but not the forecast's capacity.
    nowMs += HistoryPeriod.DAY.stepMs();
    c.call(new MonitorRequest.ReportTraffic("s1", DAILY_BYTES, 0, 1000, 0, 0, 0, 0));
    await(
        "a point of the new leader",
        () ->
            points(HistoryPeriod.DAY).stream()
                .anyMatch(p -> p.timeMs() == nowMs - HistoryPeriod.DAY.stepMs()));
    servers.getLast().lists = false;
    await("the loss", () -> space().usableFreeBytes() < 18L * DAILY_BYTES);
    assertEquals(
        List.of(forecast),
        ((MonitorReply.Forecasts) c.call(new MonitorRequest.GetForecasts())).forecasts());
  }

  private static void store(TestCluster.Client client, String name) throws AshlarException {
    var file =
        (MasterReply.Opened) client.submit(new Command.Stage(1, 0644, 0, 0, "", 1, new long[0]));
    ChunkPlace p = file.chunks().getFirst();
    var chunk =
        new CommittedChunk(
            p.index(),
            p.chunk(),
            p.version(),
            DAILY_BYTES,
            p.group(),
            p.groupEpoch(),
            1,
            0,
            new int[] {11});
    client.submit(
        new CommitFiles(
            file.attr().inode(),
            file.epoch(),
            0,
            List.of(chunk),
            List.of(
                new CommitFiles.File(
                    new CommitFiles.Leased(
                        file.attr().inode(), file.epoch(), ExtentCommand.LATEST, true),
                    List.of(new ExtentCommand.Edit(0, DAILY_BYTES, 0, 0)),
                    DAILY_BYTES,
                    1,
                    CommitFiles.Name.of(1, name, false))),
            ExtentCommand.Allocation.NONE));
  }

  private List<HistoryPoint> points(HistoryPeriod period) throws AshlarException {
    return ((MonitorReply.History) c.call(new MonitorRequest.GetHistory(period))).points();
  }

  private List<HistoryPoint> year() throws AshlarException {
    return points(HistoryPeriod.YEAR);
  }

  private List<HistoryPoint> busyDays() throws AshlarException {
    return year().stream().filter(point -> point.writes().bytes() > 0).toList();
  }

  private MasterReply.Space space() throws AshlarException {
    return (MasterReply.Space) c.call(new MasterRequest.StatFs());
  }

  private boolean warns() throws AshlarException {
    return ((MasterReply.HealthReply) c.call(new MasterRequest.GetHealth()))
        .report().reasons().stream().map(HealthReason::code).anyMatch("CLUSTER_FILLING_UP"::equals);
  }

  private interface Condition {
    boolean holds() throws AshlarException;
  }

  /** Waits for a condition while the servers send heartbeats with the test's time. */
  private void await(String what, Condition condition) {
    TestCluster.await(
        what,
        () -> {
          try {
            for (FakeServer server : servers) {
              c.call(with(with(server.heartbeat(), "host", server.name), "clockMs", nowMs));
            }
            return condition.holds();
          } catch (AshlarException e) {
            throw new IllegalStateException(e);
          }
        });
  }
}
