package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.process.ClientProcess;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Asks the leader for the present masters every few seconds, so that a client outlives the masters
 * that it was given. The request of a gateway or a mount also describes its process. Thread-safe.
 */
public final class MasterFeed implements AutoCloseable {
  private final MasterClient masters;
  private final WorkerThread worker;
  private final List<Consumer<List<String>>> listeners = new CopyOnWriteArrayList<>();
  private volatile @Nullable ClientProcess process;

  public MasterFeed(MasterClient masters) {
    this.masters = masters;
    worker = new WorkerThread(masters.world(), "ashlar-masters");
  }

  public void start() {
    worker.every(ClientProcess.REPORT_INTERVAL, this::tryRefresh);
  }

  public void watch(Consumer<List<String>> listener) {
    listeners.add(listener);
  }

  public void announce(ClientProcess self) {
    process = self;
    worker.wake();
  }

  public List<String> refresh() throws AshlarException {
    ClientProcess self = process;
    List<String> present =
        masters
            .queryBriefly(
                self == null
                    ? new MonitorRequest.GetMasterAddresses()
                    : new MonitorRequest.ReportClient(self),
                MonitorReply.MasterAddresses.class)
            .addresses();
    masters.useMasters(present);
    listeners.forEach(listener -> listener.accept(present));
    return present;
  }

  private void tryRefresh() {
    try {
      var _ = refresh();
    } catch (AshlarException e) {
      // The addresses stay as they are.
    }
  }

  @Override
  public void close() {
    worker.interrupt();
  }
}
