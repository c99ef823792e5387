package dev.ashlar.cluster;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** Poses as a master of another cluster on a Raft port (docs/design/PROTOCOL.md). */
final class PeerStranger implements AutoCloseable {
  static final byte[] GREETING =
      ByteBuffer.allocate(6).putInt(0x41534852).putShort((short) 1).array();

  private static final int LIMIT_MS = 30_000;

  private final Socket socket;
  private final DataInputStream in;

  PeerStranger(String address) throws IOException {
    socket = Stranger.connect(address);
    socket.setSoTimeout(LIMIT_MS);
    socket.setTcpNoDelay(true);
    in = new DataInputStream(socket.getInputStream());
    socket.getOutputStream().write(GREETING);
    in.skipNBytes(GREETING.length);
  }

  /** Returns one Raft message of each type, ordered by type number, starting at 1. */
  static List<byte[]> messages(String to, Random random) {
    byte[] group = new byte[16];
    random.nextBytes(group);
    RaftRpcRequestProto head =
        RaftRpcRequestProto.newBuilder()
            .setRequestorId(ByteString.copyFromUtf8("master-2"))
            .setReplyId(ByteString.copyFromUtf8(to))
            .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(ByteString.copyFrom(group)))
            .setCallId(random.nextLong())
            .build();
    long term = random.nextLong() >>> random.nextInt(1, 64);
    TermIndexProto last = TermIndexProto.newBuilder().setTerm(term).setIndex(term).build();
    List<MessageLite> messages =
        List.of(
            RequestVoteRequestProto.newBuilder()
                .setServerRequest(head)
                .setCandidateTerm(term)
                .setCandidateLastEntry(last)
                .build(),
            AppendEntriesRequestProto.newBuilder()
                .setServerRequest(head)
                .setLeaderTerm(term)
                .setPreviousLog(last)
                .addEntries(LogEntryProto.newBuilder().setTerm(term).setIndex(term + 1))
                .build(),
            InstallSnapshotRequestProto.newBuilder()
                .setServerRequest(head)
                .setLeaderTerm(term)
                .build(),
            StartLeaderElectionRequestProto.newBuilder()
                .setServerRequest(head)
                .setLeaderLastEntry(last)
                .build());
    return messages.stream().map(MessageLite::toByteArray).toList();
  }

  /** Sends a message and returns the error text. Fails if the master accepts the message. */
  String ask(int kind, byte[] message) throws IOException {
    socket
        .getOutputStream()
        .write(
            ByteBuffer.allocate(5 + message.length)
                .putInt(1 + message.length)
                .put((byte) kind)
                .put(message)
                .array());
    byte[] reply = in.readNBytes(in.readInt());
    if (reply[0] != 0) {
      throw new AssertionError("A foreign Raft message of type " + kind + " was accepted");
    }
    return new String(reply, 1, reply.length - 1, StandardCharsets.UTF_8);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
