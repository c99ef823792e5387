package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/volumes}.
 *
 * @param next the {@code after} of the next page, null on the last
 * @param totals of all volumes; null until the leader has counted them
 */
record VolumesView(
    int total,
    List<Row> volumes,
    @Nullable String next,
    HealthReport.@Nullable Provisioning totals) {
  private static final int PAGE = 25;
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  /** A volume's details are in its data, so one may be unreadable while others are not. */
  record Row(String name, @Nullable VolumeInfo info, String error, VolumeHealth health) {
    Row withHealth(VolumeHealth.Source source) {
      return info == null ? this : new Row(name, info, error, source.of(info));
    }
  }

  static VolumesView read(ClusterReader reader, String after) throws AshlarException {
    AshlarFileSystem fs = reader.fs();
    VolumeService volumes = new VolumeService(fs, RealWorld.INSTANCE, "console", TIMEOUT);
    List<VolumeRef> all =
        volumes.names().stream()
            .filter(name -> !name.isSnapshot())
            .sorted(Comparator.comparing(VolumeRef::volume))
            .toList();
    List<VolumeRef> page =
        all.stream().filter(name -> name.volume().compareTo(after) > 0).limit(PAGE).toList();
    boolean last = page.isEmpty() || page.getLast().equals(all.getLast());
    HealthReport health = fs.admin().health();
    VolumeHealth.Source source = VolumeHealth.Source.read(reader, health);
    return new VolumesView(
        all.size(),
        describe(volumes, page).stream().map(row -> row.withHealth(source)).toList(),
        last ? null : page.getLast().volume(),
        health.volumes());
  }

  private static List<Row> describe(VolumeService volumes, List<VolumeRef> names)
      throws AshlarException {
    List<Callable<VolumeInfo>> reads = new ArrayList<>();
    names.forEach(name -> reads.add(() -> volumes.info(name)));
    try (ExecutorService threads = WorkerThread.virtualExecutor("console-volumes")) {
      List<Future<VolumeInfo>> results =
          threads.invokeAll(reads, TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
      return IntStream.range(0, names.size())
          .mapToObj(i -> row(names.get(i).volume(), results.get(i)))
          .toList();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.UNAVAILABLE, "The server is stopping", e);
    }
  }

  private static Row row(String name, Future<VolumeInfo> result) {
    return switch (result.state()) {
      case SUCCESS -> new Row(name, result.resultNow(), "", VolumeHealth.UNKNOWN);
      case FAILED ->
          new Row(
              name, null, String.valueOf(result.exceptionNow().getMessage()), VolumeHealth.UNKNOWN);
      case CANCELLED, RUNNING ->
          new Row(name, null, "Its chunk servers did not answer in time", VolumeHealth.UNKNOWN);
    };
  }
}
