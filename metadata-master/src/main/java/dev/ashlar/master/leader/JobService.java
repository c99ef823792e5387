package dev.ashlar.master.leader;

import dev.ashlar.master.health.JobBoard;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.snapshot.Schedules;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorReply.Assignment;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Answers the requests about background jobs. */
public record JobService(Metadata metadata, Leader leader) {
  public Assignment checkIn(MonitorRequest.CheckIn worker) {
    JobBoard.Share share = leader.jobs().checkIn(worker);

    Topology topology = metadata.topology();
    return metadata.read(t ->
        new Assignment(
            share.primary(),
            share.index(),
            share.count(),
            Narrowing.chunks(topology, t),
            Narrowing.mayUseReserve(topology, leader.view()),
            Schedules.any(t),
            leader.content().compactionRequests(),
            t.level() < FeatureLevel.VOLUME_ROWS
                ? null
                : leader.jobs().volumesOf(worker.master())));
  }

  public MonitorReply.Backlog backlog() {
    Topology topology = metadata.reload();
    ClusterView view = leader.view();
    return new MonitorReply.Backlog(
        metadata.read(t -> Narrowing.chunks(topology, t)),
        Narrowing.reencodingWaits(topology, view),
        leader.healing().blocksToMove(topology, view),
        leader.healing().movedBlocks());
  }

  public MasterReply.Done report(MonitorRequest.ReportJob job, @Nullable Caller restricted) {
    if (restricted == null) {
      leader.jobs().report(job);
    } else {
      leader.jobs().reportLimited(restricted.name(), job.status());
    }
    return new MasterReply.Done();
  }

  public MonitorReply.Jobs list() {
    JobStatus scrub = leader.scrubs().job(metadata.topology());
    return new MonitorReply.Jobs(
        Stream.concat(Stream.of(scrub), leader.jobs().statuses().stream()).toList());
  }
}
