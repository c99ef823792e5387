package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.migration.Migration;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link Migration}s on a master that has won an election, before it serves anybody. Only
 * the duty thread may call {@link #advance}; {@link #refusal} is thread-safe.
 */
public final class Migrator {
  private static final Logger LOG = LoggerFactory.getLogger(Migrator.class);
  private static final long ASK_INTERVAL_NS = 1_000_000_000L;

  /** Bounds one call, so that its thread notices a shutdown. */
  private static final int STEPS_PER_CALL = 100;

  private record Status(String text, boolean isProgressing) {}

  private final Metadata metadata;
  private final FeatureUpgrade.Masters masters;
  private volatile @Nullable Status status;
  private long nextAskNs;

  public Migrator(Metadata metadata, FeatureUpgrade.Masters masters) {
    this.metadata = metadata;
    this.masters = masters;
    nextAskNs = metadata.world().nanoTime();
  }

  /** Does some of the work that is left. Returns whether all of it is done. */
  public boolean advance() throws AshlarException {
    if (metadata.world().nanoTime() - nextAskNs < 0) {
      return false;
    }
    metadata.barrier(); // this master may not have applied the last entries yet
    for (int steps = 0; steps < STEPS_PER_CALL; steps++) {
      Migration next = metadata.read(Migration::next).orElse(null);
      if (next == null) {
        finish();
        return true;
      }
      if (next == Migration.LEVEL && !areAllMastersUpdated()) {
        nextAskNs = metadata.world().nanoTime() + ASK_INTERVAL_NS;
        return false;
      }
      announce(new Status("The masters migrate the metadata: " + next.activity(), true));
      metadata.proposeAndWait(metadata.read(next::step));
    }
    return false;
  }

  /** An older master would stop at the entry that raises the level. Until then, all can go back. */
  private boolean areAllMastersUpdated() {
    List<String> obstacles = FeatureUpgrade.masterObstacles(metadata, masters);
    if (!obstacles.isEmpty()) {
      announce(
          new Status(
              "The cluster is at feature level %d, and serves no client until all masters can migrate it: %s"
                  .formatted(metadata.level(), String.join("; ", obstacles)),
              false));
    }
    return obstacles.isEmpty();
  }

  private void announce(Status present) {
    if (!present.equals(status)) {
      LOG.warn("{}", present.text);
      status = present;
    }
  }

  private void finish() {
    if (status != null) {
      LOG.info("The migration is complete: the cluster is at feature level {}", metadata.level());
      status = null;
    }
  }

  /** Why requests must wait, if a migration is the cause. Clients outwait one that progresses. */
  public Optional<AshlarException> refusal() {
    return Optional.ofNullable(status)
        .filter(_ -> metadata.replicator().isLeader())
        .map(present ->
            present.isProgressing
                ? new AshlarException(ErrorCode.RETRY, present.text, ErrorReason.IN_PROGRESS, "")
                : new AshlarException(ErrorCode.RETRY, present.text));
  }
}
