package dev.ashlar.master.state;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.message.Message;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** Runs one command as a transaction: all of its changes, or after a refusal none. */
final class Decisions {
  private Decisions() {}

  /** Runs a command. A {@link Refusal} rolls back everything except the advance of time. */
  static Message decide(Supplier<Changes> begin, Function<Changes, Message> decision) {
    return decide(begin, decision, (changes, reply) -> {});
  }

  /**
   * @param decision writes the changes of the command and returns its reply
   * @param after writes the changes that apply whether or not the command was refused
   */
  static Message decide(
      Supplier<Changes> begin,
      Function<Changes, Message> decision,
      BiConsumer<Changes, Message> after) {
    Changes changes = begin.get();
    Message reply;
    try {
      reply = decision.apply(changes);
    } catch (Refusal refusal) {
      changes.rollBack();
      changes = begin.get();
      reply = changes.reply(refusal);
    }
    changes.accept();
    after.accept(changes, reply);
    changes.flush();
    return changes.isUnfinished() ? Continuations.UNFINISHED : reply;
  }
}
