package dev.ashlar.master.leader.content;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Raises the feature level once every server has reported that it supports it. Thread-safe. */
public final class FeatureUpgrade {
  private static final Logger LOG = LoggerFactory.getLogger(FeatureUpgrade.class);

  /** A chunk server that has been silent for longer may come back as any version. */
  private static final long REPORT_LIFE_NS = TimeUnit.SECONDS.toNanos(10);

  private final Metadata metadata;
  private final LongSupplier clock;
  private final long beganNs;
  private final Map<String, Report> reports = new ConcurrentHashMap<>();

  private record Report(int level, long atNs) {}

  /** Asks other masters which level they support. */
  public interface Masters {
    int supportedLevel(String name) throws AshlarException;
  }

  public FeatureUpgrade(Metadata metadata, LongSupplier clock) {
    this.metadata = metadata;
    this.clock = clock;
    beganNs = clock.getAsLong();
  }

  /** Records the level in a chunk server's heartbeat. Fails if its release is too old. */
  public void reported(String server, int level) throws AshlarException {
    reports.put(server, new Report(level, clock.getAsLong()));
    if (level < FeatureLevel.PREVIOUS) {
      throw FeatureLevel.tooOld("Chunk server " + server);
    }
  }

  /** Names the chunk servers that were started with an older release after the upgrade. */
  public List<Problem> healthReasons() {
    int level = metadata.level();
    long now = clock.getAsLong();
    return reports.entrySet().stream()
        .filter(e -> e.getValue().level < level && now - e.getValue().atNs < REPORT_LIFE_NS)
        .map(Map.Entry::getKey)
        .sorted()
        .map(server ->
            Problem.of(
                    HealthCode.SERVER_OUTDATED,
                    "Chunk server "
                        + server
                        + " runs a version that does not support feature level "
                        + level,
                    "Update Ashlar on its host, and restart it")
                .about(server))
        .toList();
  }

  /** Blocks until the level is raised, or fails with every obstacle named. */
  public void raise(List<String> ignoredServers, Masters masters) throws AshlarException {
    int level = metadata.level();
    if (level >= FeatureLevel.LATEST) {
      return;
    }
    List<String> obstacles = serverObstacles(ignoredServers);
    obstacles.addAll(masterObstacles(metadata, masters));
    if (!obstacles.isEmpty()) {
      throw new AshlarException(
          ErrorCode.CONFLICT,
          "The cluster stays at feature level " + level + ": " + String.join("; ", obstacles));
    }
    metadata.proposeAndWait(new ContentLogCommand.RaiseLevel(FeatureLevel.LATEST));
    LOG.info("Feature level raised from {} to {}", level, FeatureLevel.LATEST);
  }

  private List<String> serverObstacles(List<String> ignored) throws AshlarException {
    Set<String> servers = metadata.reload().servers().keySet();
    for (String name : ignored) {
      if (!servers.contains(name)) {
        throw new AshlarException(
            ErrorCode.NOT_FOUND,
            "There is no chunk server named '" + name + "': see 'ashlar status'");
      }
    }
    long now = clock.getAsLong();
    List<String> obstacles = new ArrayList<>();
    for (String name : servers) {
      Report report = reports.get(name);
      if (report == null && now - beganNs < REPORT_LIFE_NS) {
        throw new AshlarException(
            ErrorCode.RETRY, "The new leader has not heard from " + name + " yet");
      }
      if (report != null && now - report.atNs < REPORT_LIFE_NS) {
        if (report.level < FeatureLevel.LATEST) {
          obstacles.add("chunk server " + name + " runs an older version (update and restart it)");
        }
      } else if (!ignored.contains(name)) {
        obstacles.add(
            "chunk server "
                + name
                + " is not reporting (start it, or use --ignore-servers if it is gone for good)");
      }
    }
    return obstacles;
  }

  /** Names each master that is not known to support the latest level, and the remedy. */
  public static List<String> masterObstacles(Metadata metadata, Masters masters) {
    return metadata.replicator().members().stream()
        .flatMap(member -> masterObstacle(member.name(), masters).stream())
        .toList();
  }

  private static Optional<String> masterObstacle(String name, Masters masters) {
    try {
      return masters.supportedLevel(name) >= FeatureLevel.LATEST
          ? Optional.empty()
          : Optional.of("master " + name + " runs an older version (update and restart it)");
    } catch (AshlarException e) {
      return Optional.of(
          "master "
              + name
              + " is unreachable (start it, or run 'ashlar masters remove'): "
              + e.getMessage());
    }
  }
}
