package dev.ashlar.master.raft;

import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.master.raft.log.AcknowledgementFile;
import dev.ashlar.master.raft.log.Entry;
import dev.ashlar.master.raft.log.LogVerifier;
import dev.ashlar.master.raft.log.Vote;
import dev.ashlar.master.raft.transport.PeerMessage;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.testing.Fuzz;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Fuzzes entries, replies, votes, acknowledgement files, log files and stores. Each must be parsed
 * or rejected with the expected exception, in bounded time and memory.
 */
final class RaftFuzzTest {
  private static final String STORE = "data.mdb";

  private final Fuzz fuzz = new Fuzz(200 << 10);
  private final Random random = fuzz.random();

  @Test
  void changedBytes(@TempDir Path dir) throws IOException {
    rounds(3_000, dir);
  }

  @Test
  @Tag("slow")
  void manyChangedBytes(@TempDir Path dir) throws IOException {
    rounds(100_000 * Integer.getInteger("ashlar.rounds", 1), dir);
  }

  private void rounds(int count, Path dir) throws IOException {
    List<byte[]> commands = List.of(new byte[] {1, 2, 3}, new byte[0], new byte[200]);
    byte[] entry = new Entry(7, commands).encode();
    byte[] replies = Entry.encodeReplies(commands);
    byte[] vote = "#\n#Sat Nov 21\nterm=5\nvotedFor=n1\n".getBytes(StandardCharsets.UTF_8);
    byte[] acknowledgements = acknowledgements(dir.resolve("promised"));
    byte[] question = question();
    byte[] greeting = greeting();
    Path live = dir.resolve("live");
    byte[] store = store(live);
    Path log = Files.createDirectory(dir.resolve("log")).resolve("log_inprogress_0");
    fuzz.rounds(
        count,
        20_000,
        () -> {
          fuzz.change(entry, b -> Entry.decode(ByteBuffer.wrap(b)), IllegalStateException.class);
          fuzz.change(
              replies, b -> Entry.decodeReplies(ByteBuffer.wrap(b)), IllegalStateException.class);
          fuzz.change(vote, Vote::parse);
          fuzz.change(acknowledgements, AcknowledgementFile::decode);
          fuzz.change(acknowledgements, RaftFuzzTest::sealed, AcknowledgementFile::decode);
          fuzz.change(
              question, b -> PeerMessage.read(new ByteArrayInputStream(b)), IOException.class);
          fuzz.change(
              greeting,
              b -> {
                PeerMessage.expectGreeting(new ByteArrayInputStream(b));
                return b;
              },
              IOException.class);
          if (random.nextInt(10) == 0) {
            fuzz.change(
                log(),
                b -> {
                  Files.write(log, b);
                  return LogVerifier.verify(log.resolveSibling("."), 1 << 20);
                },
                LogVerifier.Damaged.class);
            fuzz.change(
                store,
                b -> {
                  Files.write(live.resolve(STORE), b);
                  return LmdbStore.fault(live) == null ? b : null;
                });
          }
        });
  }

  /** Returns the newer of the two slots of a new acknowledgement file. */
  private static byte[] acknowledgements(Path dir) throws IOException {
    try (AcknowledgementFile acknowledgements = AcknowledgementFile.open(dir)) {
      acknowledgements.begin("fuzz", 77, dir, _ -> {});
    }
    byte[] file = Files.readAllBytes(dir.resolve(AcknowledgementFile.FILE));
    return Arrays.copyOfRange(file, file.length - 64, file.length);
  }

  private static byte[] sealed(byte[] acknowledgements) {
    if (acknowledgements.length >= 4) {
      int end = acknowledgements.length - 4;
      ByteBuffer.wrap(acknowledgements).putInt(end, AcknowledgementFile.crc(acknowledgements, end));
    }
    return acknowledgements;
  }

  /** Returns a store file with a multi-level tree, overflow pages and free pages. */
  private static byte[] store(Path dir) throws IOException {
    try (LmdbStore store = new LmdbStore(dir, 1 << 20)) {
      for (int round = 0; round < 3; round++) {
        try (WriteTxn txn = store.write()) {
          for (byte key = 0; key < 50; key++) {
            txn.put(new byte[] {key}, new byte[key == 9 ? 5_000 : 100 + round]);
          }
          txn.setApplied(new Applied(1, round));
          txn.commit();
        }
      }
    }
    assertNull(LmdbStore.fault(dir));
    return Files.readAllBytes(dir.resolve(STORE));
  }

  private static byte[] greeting() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PeerMessage.greet(out);
    return out.toByteArray();
  }

  private static byte[] question() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PeerMessage.write(
        out,
        PeerMessage.VOTE,
        RequestVoteRequestProto.newBuilder().setCandidateTerm(1L << 40).build());
    return out.toByteArray();
  }

  private byte[] log() {
    ByteBuffer out = ByteBuffer.allocate(4_000);
    out.put("RaftLog1".getBytes(StandardCharsets.UTF_8));
    for (int i = 0; i < 5; i++) {
      byte[] data = new byte[random.nextInt(200)];
      byte[] entry =
          LogEntryProto.newBuilder()
              .setTerm(1)
              .setIndex(i)
              .setStateMachineLogEntry(
                  StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(data)))
              .build()
              .toByteArray();
      int start = out.position();
      if (entry.length > 127) {
        out.put((byte) (entry.length & 0x7F | 0x80)).put((byte) (entry.length >> 7));
      } else {
        out.put((byte) entry.length);
      }
      out.put(entry);
      byte[] covered = new byte[out.position() - start];
      out.get(start, covered);
      out.putInt(AcknowledgementFile.crc(covered, covered.length));
    }
    return Arrays.copyOf(out.array(), out.position() + random.nextInt(50));
  }
}
