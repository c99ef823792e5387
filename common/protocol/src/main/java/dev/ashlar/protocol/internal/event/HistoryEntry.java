package dev.ashlar.protocol.internal.event;

import java.util.Map;

/**
 * An event as the history lists it.
 *
 * @param routine whether a snapshot schedule or a replication round caused the event
 */
public record HistoryEntry(Event event, boolean routine) {
  /** The fields of the JSON form, which users' programs read. */
  public Map<String, Object> json() {
    Map<String, Object> fields = event.json();
    fields.put("routine", routine);
    return fields;
  }
}
