package dev.ashlar.master.health;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ByteSize;
import java.util.List;

/** Reports the data that is stored under a narrower code than its policy. */
public final class NarrowData {
  private NarrowData() {}

  public static List<Problem> healthReasons(Topology topology, ClusterView view, Tables t) {
    long chunks = Narrowing.chunks(topology, t);
    long bytes =
        Narrowing.groups(topology).mapToLong(group -> topology.countsOf(group).bytes()).sum();
    return chunks == 0
        ? List.of()
        : List.of(
            Problem.of(
                HealthCode.DATA_NARROW,
                "Another code than the policy is used for "
                    + Plural.of(chunks, "chunk")
                    + " ("
                    + ByteSize.of(bytes)
                    + "), written while disks were absent or full",
                Narrowing.classes(topology).stream()
                    .flatMap(ssd -> DiskAdvice.restore(topology, view, ssd).stream())
                    .findFirst()
                    .map(advice -> advice + "; the chunks are then re-encoded")
                    .orElse(
                        "Run 'ashlar wait-healthy' to follow their re-encoding. If it does not advance, see 'ashlar jobs'")));
  }
}
