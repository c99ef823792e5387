package dev.ashlar.master.raft.transport;

import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/** Carries the read lease in a protobuf field that Ratis does not use. */
public final class LeaseFields {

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

  static AppendEntriesReplyProto stating(AppendEntriesReplyProto reply, long promisedNs) {
    return reply.toBuilder()
        .setUnknownFields(
            UnknownFieldSet.newBuilder().addField(PROMISE, number(promisedNs)).build())
        .build();
  }

  /** 0 if the follower has promised nothing. */
  public static long promisedNs(AppendEntriesReplyProto reply) {
    List<Long> stated = reply.getUnknownFields().getField(PROMISE).getVarintList();
    return stated.isEmpty() ? 0 : stated.getFirst();
  }
}
