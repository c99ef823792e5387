package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.process.ClientProcess;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorReply.ServerRelease;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/** The releases of the servers, and the gateways and mounts, as they report them. Thread-safe. */
public final class ProcessBoard {
  private static final int MAX_SERVERS = 4_096;
  private static final int MAX_CLIENTS = 1_000;

  /** So that a tenant cannot displace the clients of others. */
  private static final int MAX_CLIENTS_PER_TENANT = 50;

  private static final long LIFETIME_NS = 3 * ClientProcess.REPORT_INTERVAL.toNanos();

  private record Report(String tenant, long atNs) {}

  private final LongSupplier nanoTime;
  private final Map<String, ServerRelease> servers = new BoundedMap<>(MAX_SERVERS);
  private final Map<ClientProcess, Report> clients = new HashMap<>();

  public ProcessBoard(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  public synchronized void recordServer(boolean master, String name, String release) {
    servers.put(master + name, new ServerRelease(master, name, release));
  }

  /**
   * @param tenant the name of limited credentials; empty for others
   */
  public synchronized void recordClient(ClientProcess process, String tenant) {
    if (clients.containsKey(process) || hasRoom(tenant)) {
      clients.put(process, new Report(tenant, nanoTime.getAsLong()));
    }
  }

  private boolean hasRoom(String tenant) {
    expire();
    return clients.size() < MAX_CLIENTS
        && (tenant.isEmpty()
            || clients.values().stream().filter(r -> r.tenant.equals(tenant)).count()
                < MAX_CLIENTS_PER_TENANT);
  }

  private void expire() {
    long nowNs = nanoTime.getAsLong();
    clients.values().removeIf(report -> nowNs - report.atNs > LIFETIME_NS);
  }

  public synchronized MonitorReply.Processes list() {
    expire();
    return new MonitorReply.Processes(
        List.copyOf(servers.values()),
        clients.keySet().stream()
            .sorted(
                Comparator.comparing(ClientProcess::kind)
                    .thenComparing(ClientProcess::host)
                    .thenComparingLong(ClientProcess::pid))
            .toList());
  }
}
