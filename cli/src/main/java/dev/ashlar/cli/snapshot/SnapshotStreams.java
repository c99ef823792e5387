package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.StandardOutput;
import dev.ashlar.cli.remote.SnapshotOperand;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.ObservedSink;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.replication.StreamReader;
import dev.ashlar.replication.StreamWriter;
import java.io.IOException;
import java.nio.channels.Channels;
import java.util.function.Consumer;
import org.apache.commons.cli.Option;

/** Sends and receives the streams of directories and volumes on the standard streams. */
public final class SnapshotStreams {
  /** Opens a directory or volume, given the receiver of its messages. */
  @FunctionalInterface
  public interface Side {
    Replica open(Consumer<String> notices) throws UsageException, IOException;
  }

  private SnapshotStreams() {}

  public static Option sinceOption() {
    return CommandOptions.value(
        "since", "OLD", "send only the changes since this snapshot, which the receiver must have");
  }

  public static Option forceOption() {
    return CommandOptions.flag(
        "force",
        "discard changes that were made on the receiving side, after taking a safety snapshot");
  }

  /**
   * @param owner the directory or volume
   */
  public static void send(Invocation in, String owner, String name, Side side)
      throws UsageException, IOException {
    String old = in.text("since", "");
    boolean ofOtherVolume =
        !owner.startsWith("/") && old.indexOf('@') > 0 && !old.startsWith(owner + "@");
    String since =
        !in.has("since") ? null : ofOtherVolume ? old : SnapshotOperand.sibling(owner, old);
    if (in.terminal().outIsTerminal()) {
      throw new UsageException("A stream is binary: redirect it to a file or a pipe");
    }
    try (Progress progress = Progress.start("send", in.terminal())) {
      Replica source = side.open(progress::say);
      Replica.Point snapshot = source.named(name);
      Replica.Point base = since == null ? null : source.named(since);
      ChangeSink sink =
          new ObservedSink(
              new StreamWriter(
                  Channels.newOutputStream(new StandardOutput(in.terminal())),
                  !in.has("no-clones")),
              change -> progress.bytes(change.dataBytes()));
      sink.accept(source.header(base, snapshot));
      source.send(base, snapshot, sink);
    }
  }

  /**
   * @param owner the directory or volume
   */
  public static void receive(Invocation in, String owner, Side side)
      throws UsageException, IOException {
    StreamReader stream = new StreamReader(in.terminal().in());
    try (Progress progress = Progress.start("receive", in.terminal())) {
      side.open(progress::say)
          .receive(stream, in.has("force"), change -> progress.bytes(change.dataBytes()));
    }
    in.terminal()
        .out()
        .println("Received " + in.terminal().printable(owner) + "@" + stream.header().name() + ".");
  }
}
