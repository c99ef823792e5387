package dev.ashlar.monitor.console;

import dev.ashlar.cli.status.EventSearch;
import dev.ashlar.cli.status.PastTime;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.monitor.http.Request;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.event.EventFilter;
import dev.ashlar.protocol.internal.event.HistoryEntry;
import java.time.DateTimeException;
import java.time.Instant;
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
   * @param request has the filters of {@code ashlar events} as parameters, which may be empty
   * @param before 0 for the first page
   */
  static EventsView read(AshlarFileSystem fs, Request request, long before) throws AshlarException {
    List<HistoryEntry> entries =
        EventSearch.find(
            fs.admin(), filter(request), before == 0 ? Long.MAX_VALUE : before, Page.SIZE + 1);
    return new EventsView(
        entries.stream().limit(Page.SIZE).map(HistoryEntry::json).toList(),
        entries.size() > Page.SIZE ? entries.get(Page.SIZE - 1).event().id() : null);
  }

  private static EventFilter filter(Request request) throws AshlarException {
    try {
      return new EventFilter(
          timeMs(request.value("since", ""), 0),
          timeMs(request.value("until", ""), Long.MAX_VALUE),
          EventFilter.parseKinds(request.value("kind", "")),
          request.value("grep", ""),
          !request.value("all", "").isEmpty());
    } catch (IllegalArgumentException | ArithmeticException | DateTimeException e) {
      throw new AshlarException(ErrorCode.INVALID, String.valueOf(e.getMessage()), e);
    }
  }

  private static long timeMs(String text, long defaultMs) {
    return text.isBlank() ? defaultMs : PastTime.parse(text, Instant.now()).toEpochMilli();
  }
}
