package dev.ashlar.master.history;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.MonitorReply.Sample;
import dev.ashlar.protocol.message.MonitorRequest.ReportTraffic;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LiveTrafficTest {
  private long nowNs;
  private final LiveTraffic history = new LiveTraffic(() -> nowNs);

  private void run(int seconds) {
    for (int i = 0; i < seconds; i++) {
      history.sample(() -> 7);
      nowNs += 1_000_000_000L;
    }
  }

  @Test
  void sumsServersAndForgetsThoseThatStopReporting() {
    history.report(new ReportTraffic("a", 10, 1, 1000, 0, 0, 0, 0));
    history.report(new ReportTraffic("b", 20, 2, 5000, 0, 0, 0, 0));
    run(5);
    assertEquals(
        List.of(new Sample(5000, 30, 3, 7), new Sample(3000, 30, 3, 7), new Sample(1000, 20, 2, 7)),
        history.activity(Map.of()).history());
  }

  @Test
  void keepsTenMinutes() {
    run(3600);
    assertEquals(301, history.activity(Map.of()).history().size());
  }

  @Test
  void burstBetweenTwoSamplesIsAveraged() {
    history.report(new ReportTraffic("a", 100, 10, 1000, 0, 0, 0, 0));
    history.report(new ReportTraffic("a", 0, 0, 1000, 0, 0, 0, 0));
    run(1);
    assertEquals(List.of(new Sample(1000, 50, 5, 7)), history.activity(Map.of()).history());
  }
}
