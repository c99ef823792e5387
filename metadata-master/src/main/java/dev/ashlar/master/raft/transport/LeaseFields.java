package dev.ashlar.master.raft.transport;

import java.time.Duration;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/**
 * Carries the read lease in protobuf fields that Ratis does not use, and that older masters skip.
 */
public final class LeaseFields {
  /** In a reply: the shortest election timeout in ms, for the lease of a leader before 0.7.0. */
  private static final int TIMEOUT = 1400;

  /** In a request: present if the leader asks for a promise. In a reply: its length in ns, or 0. */
  private static final int PROMISE = 1401;

  private static final UnknownFieldSet ASKING =
      UnknownFieldSet.newBuilder().addField(PROMISE, number(1)).build();

  private LeaseFields() {}

  private static UnknownFieldSet.Field number(long value) {
    return UnknownFieldSet.Field.newBuilder().addVarint(value).build();
  }

  public static AppendEntriesRequestProto askingPromise(AppendEntriesRequestProto request) {
    return request.toBuilder().setUnknownFields(ASKING).build();
  }

  static boolean asksPromise(AppendEntriesRequestProto request) {
    return request.getUnknownFields().hasField(PROMISE);
  }

  static AppendEntriesReplyProto stating(
      AppendEntriesReplyProto reply, Duration timeout, long promisedNs) {
    return reply.toBuilder()
        .setUnknownFields(
            UnknownFieldSet.newBuilder()
                .addField(TIMEOUT, number(timeout.toMillis()))
                .addField(PROMISE, number(promisedNs))
                .build())
        .build();
  }

  /** 0 from a follower before 0.7.0. */
  public static long promisedNs(AppendEntriesReplyProto reply) {
    List<Long> stated = reply.getUnknownFields().getField(PROMISE).getVarintList();
    return stated.isEmpty() ? 0 : stated.getFirst();
  }
}
