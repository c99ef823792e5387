package dev.ashlar.monitor.console;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.Event;
import dev.ashlar.protocol.message.AlertReply;
import dev.ashlar.protocol.message.AlertRequest;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The JSON of {@code /api/events}, newest first.
 *
 * @param next the value of {@code before} for the next page, null on the last
 */
record EventsView(List<Map<String, Object>> items, @Nullable Long next) {
  /**
   * @param before 0 for the first page
   */
  static EventsView read(AshlarFileSystem fs, long before) throws AshlarException {
    var request =
        new AlertRequest.ListEvents(0, before == 0 ? Long.MAX_VALUE : before, Page.SIZE + 1);
    List<Event> events = fs.admin().monitor(request, AlertReply.Events.class).events();
    return new EventsView(
        events.stream().limit(Page.SIZE).map(Event::json).toList(),
        events.size() > Page.SIZE ? events.get(Page.SIZE - 1).id() : null);
  }
}
