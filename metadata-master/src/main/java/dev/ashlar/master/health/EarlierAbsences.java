package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus.Server;
import java.time.Instant;
import java.util.List;

/**
 * Words the absence of a chunk server from which the present leader has never had a heartbeat. The
 * leader counts that silence only from its own election, so the history of events supplies the time
 * at which the absence began.
 *
 * @param unreported the servers that have sent no heartbeat in this term
 * @param open the stored events of the open problems
 */
public record EarlierAbsences(List<Server> unreported, List<Event> open) {
  /** Returns any other problem unchanged. */
  public Problem explain(Problem problem) {
    return unreported.stream()
        .filter(
            server -> problem.is(HealthCode.SERVER_DOWN) && server.name().equals(problem.subject()))
        .findAny()
        .map(server ->
            problem.reworded(
                "Server %s (%s) has sent no heartbeat since the leader was elected %s s ago%s"
                    .formatted(
                        server.name(), server.address(), server.silentMs() / 1000, onset(problem)),
                problem.remedy()))
        .orElse(problem);
  }

  private String onset(Problem problem) {
    return open.stream()
        .filter(event ->
            event.code().equals(problem.code()) && event.subject().equals(problem.subject()))
        .findAny()
        .map(event ->
            "; its absence was first reported at " + Instant.ofEpochSecond(event.timeMs() / 1000))
        .orElse("");
  }
}
