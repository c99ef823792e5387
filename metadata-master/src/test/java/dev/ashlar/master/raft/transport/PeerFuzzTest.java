package dev.ashlar.master.raft.transport;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.raft.replication.PeerRpcTest;
import dev.ashlar.master.raft.replication.RatisAdmin;
import dev.ashlar.testing.Fuzz;
import dev.ashlar.testing.Ports;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageDirectory;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.Descriptors.FieldDescriptor;
import org.apache.ratis.thirdparty.com.google.protobuf.Message;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Fuzzes the requests and replies between masters over real sockets. Each must be parsed or
 * rejected with the expected exception.
 */
final class PeerFuzzTest {
  /** Matches a refusal that was caused by an expected exception. */
  private static final Pattern REFUSAL =
      Pattern.compile(
          "Master n1 refuses: \\S*(IOException|InvalidProtocolBufferException\\S*|IllegalStateException): .+",
          Pattern.DOTALL);

  private static final Duration PATIENCE = Duration.ofMinutes(1);

  @TempDir File transfers;

  private final Fuzz fuzz = new Fuzz(200 << 10);

  @Test
  void changedMessages() throws IOException {
    messages(3_000);
  }

  @Test
  @Tag("slow")
  void manyChangedMessages() throws IOException {
    messages(50_000 * Integer.getInteger("ashlar.rounds", 1));
  }

  /**
   * A request between masters and its reply.
   *
   * @param asked sends the request
   */
  private record Exchange(
      byte kind, MessageLite question, MessageLite answer, Callable<Object> asked) {}

  /** Fuzzes both the requests that master n1 receives and the replies that it gets. */
  private void messages(int count) throws IOException {
    String address = "127.0.0.1:" + Ports.free();
    String other = "127.0.0.1:" + Ports.free();
    AtomicReference<byte[]> answer = new AtomicReference<>(new byte[0]);
    try (PeerServer peer =
            new PeerServer("n1", PeerRpcTest.address(other), question -> raw(answer.get()), null);
        PeerRpc rpc = PeerRpcTest.rpc(address, acceptingRatis());
        PeerLink link = new PeerLink("n1", address, null)) {
      peer.start();
      rpc.start();
      rpc.addRaftPeers(List.of(RatisAdmin.peer(new Replicator.Member("n1", other))));
      List<Exchange> exchanges = exchanges(rpc);
      fuzz.rounds(
          count,
          20_000,
          () -> {
            Exchange e = exchanges.get(fuzz.random().nextInt(exchanges.size()));
            fuzz.change(e.question.toByteArray(), b -> ask(link, e.kind, b), IOException.class);
            fuzz.change(
                e.answer.toByteArray(),
                b -> {
                  answer.set(b);
                  return e.asked.call();
                },
                IOException.class);
          });
    }
  }

  private static byte[] ask(PeerLink link, byte kind, byte[] question) throws IOException {
    try {
      return link.call(kind, raw(question), PATIENCE);
    } catch (IOException e) {
      assertTrue(REFUSAL.matcher(String.valueOf(e.getMessage())).matches(), e::toString);
      throw e;
    }
  }

  private static List<Exchange> exchanges(PeerRpc rpc) {
    RequestVoteRequestProto vote = filled(RequestVoteRequestProto.newBuilder()).build();
    AppendEntriesRequestProto append = filled(AppendEntriesRequestProto.newBuilder()).build();
    InstallSnapshotRequestProto snapshot = filled(InstallSnapshotRequestProto.newBuilder()).build();
    StartLeaderElectionRequestProto election =
        filled(StartLeaderElectionRequestProto.newBuilder()).build();
    return List.of(
        new Exchange(
            PeerMessage.VOTE,
            vote,
            filled(RequestVoteReplyProto.newBuilder()).build(),
            () -> rpc.requestVote(vote)),
        new Exchange(
            PeerMessage.APPEND,
            append,
            filled(AppendEntriesReplyProto.newBuilder()).build(),
            () -> rpc.appendEntries(append)),
        new Exchange(
            PeerMessage.SNAPSHOT,
            snapshot,
            filled(InstallSnapshotReplyProto.newBuilder()).build(),
            () -> rpc.installSnapshot(snapshot)),
        new Exchange(
            PeerMessage.ELECTION,
            election,
            filled(StartLeaderElectionReplyProto.newBuilder()).build(),
            () -> rpc.startLeaderElection(election)));
  }

  /** The answers of a fake Ratis server in term 1 that accepts every request. */
  private Map<String, Object> acceptingRatis() {
    RaftServer.Division division =
        PeerRpcTest.fake(
            RaftServer.Division.class,
            Map.of(
                "getInfo",
                PeerRpcTest.fake(DivisionInfo.class, Map.of("getCurrentTerm", 1L)),
                "getStateMachine",
                PeerRpcTest.fake(StateMachine.class, Map.of()),
                "getRaftStorage",
                PeerRpcTest.fake(
                    RaftStorage.class,
                    Map.of(
                        "getStorageDir",
                        PeerRpcTest.fake(
                            RaftStorageDirectory.class, Map.of("getTmpDir", transfers)))),
                "getRaftLog",
                PeerRpcTest.fake(RaftLog.class, Map.of("getFlushIndex", Long.MAX_VALUE))));
    AppendEntriesReplyProto appended = AppendEntriesReplyProto.getDefaultInstance();
    return Map.of(
        "getDivision", division,
        "requestVote", RequestVoteReplyProto.getDefaultInstance(),
        "appendEntries", appended,
        "appendEntriesAsync", CompletableFuture.completedFuture(appended),
        "installSnapshot", InstallSnapshotReplyProto.getDefaultInstance(),
        "startLeaderElection", StartLeaderElectionReplyProto.getDefaultInstance());
  }

  /** Sets every field, and the first alternative of each oneof. */
  private static <B extends Message.Builder> B filled(B message) {
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      if (field.getContainingOneof() != null && message.hasOneof(field.getContainingOneof())) {
        continue;
      }
      Object value =
          switch (field.getJavaType()) {
            case MESSAGE -> filled(message.newBuilderForField(field)).build();
            case BYTE_STRING -> // the id of a group has 16 bytes
                ByteString.copyFromUtf8(field.getName().equals("id") ? "n1".repeat(8) : "n1");
            case STRING -> "n1";
            case ENUM -> field.getEnumType().getValues().getFirst();
            case BOOLEAN -> true;
            case INT -> 1;
            case LONG -> 1L;
            case FLOAT, DOUBLE -> throw new IllegalStateException(field + " is new");
          };
      if (field.isRepeated()) {
        message.addRepeatedField(field, value);
      } else {
        message.setField(field, value);
      }
    }
    return message;
  }

  /** Wraps bytes as a message that is sent unchanged. */
  private static MessageLite raw(byte[] bytes) {
    return (MessageLite)
        Proxy.newProxyInstance(
            MessageLite.class.getClassLoader(),
            new Class<?>[] {MessageLite.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("writeTo")) {
                ((CodedOutputStream) arguments[0]).writeRawBytes(bytes);
              }
              return method.getReturnType() == int.class ? bytes.length : null;
            });
  }
}
