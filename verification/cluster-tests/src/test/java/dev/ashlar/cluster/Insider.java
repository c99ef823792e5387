package dev.ashlar.cluster;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Messages;
import dev.ashlar.testing.RandomRecords;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * Generates random requests with a valid session, file, names, ids and tokens, so that they pass
 * the access checks.
 */
final class Insider {
  private static final long ROOT = 1;

  private final Random random;
  private final Stranger master;
  private final long client;
  private final MasterReply.Opened file;
  private final ChunkPlace chunk;
  private final BlockToken readAll;
  private long seq;

  Insider(Stranger master, long seed) throws IOException {
    this.master = master;
    random = new Random(seed);
    client = random.nextLong() | 1;
    Message _ = execute(new Command.OpenSession("insider"));
    file = (MasterReply.Opened) execute(new Command.Stage(ROOT, 0644, 0, 0, "", 1, new long[0]));
    chunk = file.chunks().getFirst();
    readAll = ((MasterReply.TokenReply) ask(new MasterRequest.GetToken())).token();
  }

  /** Returns one master request of each type and one command of each type, in random order. */
  List<Message> toMaster() {
    RandomRecords records =
        new RandomRecords(
            random.nextLong(),
            ROOT,
            file.attr().inode(),
            file.epoch(),
            chunk.group(),
            new BlockKey(chunk.chunk(), chunk.version(), 0),
            "corpus",
            "server-1",
            "rs-2-1");
    List<Message> requests = new ArrayList<>();
    for (Class<?> kind : RandomRecords.members(MasterRequest.class)) {
      requests.add((Message) records.record(kind));
    }
    for (Class<?> kind : RandomRecords.members(Command.class)) {
      if (kind != Command.CloseSession.class) {
        requests.add(submit((Command) records.record(kind)));
      }
    }
    Collections.shuffle(requests, random);
    requests.add(submit(new Command.CloseSession()));
    return requests;
  }

  /** Returns ten requests of each type for the block that belongs on this server. */
  List<Message> toServer(String address) {
    int index = 0;
    while (!chunk.blocks().get(index).server().equals(address)) {
      index++;
    }
    RandomRecords records =
        new RandomRecords(
            random.nextLong(),
            chunk.group(),
            chunk.blocks().get(index).disk(),
            new BlockKey(chunk.chunk(), chunk.version(), index),
            chunk.token(),
            readAll);
    List<Message> requests = new ArrayList<>();
    for (Class<?> kind : RandomRecords.members(ChunkRequest.class)) {
      for (int i = 0; i < 10; i++) {
        requests.add((Message) records.record(kind));
      }
    }
    return requests;
  }

  private MasterRequest submit(Command command) {
    return new MasterRequest.Submit(client, ++seq, 0, command);
  }

  private Message execute(Command command) throws IOException {
    return ask(submit(command));
  }

  private Message ask(Message request) throws IOException {
    return master.ask(Messages.encode(request), new byte[0]);
  }
}
