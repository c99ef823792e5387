package dev.ashlar.cli.status;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest.FindEvents;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads the entries of the cluster's history that match a filter, for the command and the console.
 */
public final class EventSearch {
  private EventSearch() {}

  /** Returns up to {@code limit} entries with an id below {@code before}, newest first. */
  public static List<HistoryEntry> find(
      ClusterAdmin admin, EventFilter filter, long before, int limit) throws AshlarException {
    List<HistoryEntry> found = new ArrayList<>();
    long position = before;
    while (found.size() < limit) {
      var request = new FindEvents(filter, position, FindEvents.MAX_LIMIT);
      List<HistoryEntry> page = admin.monitor(request, AlertReply.FoundEvents.class).entries();
      page.stream().limit(limit - found.size()).forEach(found::add);
      if (page.size() < FindEvents.MAX_LIMIT) {
        break;
      }
      position = page.getLast().event().id();
    }
    return found;
  }
}
