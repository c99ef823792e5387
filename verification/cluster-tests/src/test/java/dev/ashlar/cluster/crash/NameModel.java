package dev.ashlar.cluster.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Generates and executes random namespace commands. Records the expected names after each, and when
 * it was sent and acknowledged.
 */
final class NameModel {
  /**
   * A command, the names after it, and the length of the recording when it was sent and
   * acknowledged.
   */
  record Step(Command command, SortedMap<String, String> after, int sent, int acknowledged) {}

  /** Returns the number of disk operations recorded so far. */
  interface Clock {
    int now();
  }

  private final List<Step> steps = new ArrayList<>();
  private final Random random;
  private SortedMap<String, String> names = new TreeMap<>();

  NameModel(Random random) {
    this.random = random;
  }

  List<Step> steps() {
    return steps;
  }

  /** The expected names after this many commands. */
  SortedMap<String, String> after(int commands) {
    return commands == 0 ? new TreeMap<>() : steps.get(commands - 1).after();
  }

  /** The number of commands acknowledged at this point of the recording. */
  int acknowledged(int point) {
    return (int) steps.stream().filter(s -> s.acknowledged() <= point).count();
  }

  /** The number of commands sent at this point of the recording. */
  int sent(int point) {
    return (int) steps.stream().filter(s -> s.sent() <= point).count();
  }

  /** Executes random commands, and then checks the names. */
  void work(NameClient client, int commands) throws AshlarException {
    for (int i = 0; i < commands; i++) {
      var _ = step(client, () -> 0);
    }
    assertEquals(names, client.names());
  }

  /**
   * Executes one random command. If it takes a lease, also commits the file or releases the lease.
   */
  Message step(NameClient client, Clock clock) throws AshlarException {
    SortedMap<String, String> next = new TreeMap<>(names);
    Command command = steps.isEmpty() ? new Command.OpenSession("test") : choose(client, next);
    Message reply = step(client, clock, command, next);
    if (reply instanceof MasterReply.Opened(Attr attr, long epoch, _)) {
      SortedMap<String, String> last = new TreeMap<>(names);
      var _ =
          step(
              client,
              clock,
              command instanceof Command.Stage
                  ? commit(attr.inode(), epoch, last)
                  : new Command.ReleaseLease(attr.inode(), epoch),
              last);
    }
    return reply;
  }

  private Message step(
      NameClient client, Clock clock, Command command, SortedMap<String, String> next)
      throws AshlarException {
    int sent = clock.now();
    Message reply = client.submit(steps.size() + 1L, command);
    steps.add(new Step(command, next, sent, clock.now()));
    names = next;
    return reply;
  }

  private Command choose(NameClient client, SortedMap<String, String> next) throws AshlarException {
    String fresh = fresh();
    List<String> files = all(true);
    List<String> all = List.copyOf(names.keySet());
    int choice = random.nextInt(14);
    if (all.size() < 3 || choice < 2) {
      next.put(fresh, "d");
      return new Command.Mkdir(Attr.ROOT, fresh, 0755, 0, 0);
    }
    if (files.isEmpty() || choice < 4) {
      next.put(fresh, "0");
      return new Command.Create(Attr.ROOT, fresh, 0644, 0, 0, true, "");
    }
    if (choice < 6) {
      return new Command.Stage(Attr.ROOT, 0644, 0, 0, "", 0, new long[0]);
    }
    String some = any(all);
    String file = any(files);
    if (choice < 7) {
      next.put(fresh, "0");
      next.put(file, "0");
      return new CommitFiles(
          0, 0, 0, List.of(), List.of(empty(fresh), empty(file)), ExtentCommand.Allocation.NONE);
    }
    if (choice < 9) {
      long size = random.nextInt(1_000_000);
      next.put(file, Long.toString(size));
      return new Command.Truncate(client.inode(file), 0, size, 1);
    }
    if (choice < 12) {
      String to = choice < 10 ? fresh : any(all(isFile(some)));
      next.put(to, String.valueOf(next.remove(some)));
      return new Command.Rename(Attr.ROOT, some, Attr.ROOT, to, false, false);
    }
    next.remove(some);
    return isFile(some) ? new Command.Unlink(Attr.ROOT, some) : new Command.Rmdir(Attr.ROOT, some);
  }

  /**
   * Commits a staged file as a hole of random size, under a new name or in place of another file.
   */
  private Command commit(long inode, long epoch, SortedMap<String, String> next) {
    List<String> files = all(true);
    String name = files.isEmpty() || random.nextBoolean() ? fresh() : any(files);
    long size = random.nextInt(1_000_000);
    next.put(name, Long.toString(size));
    return new CommitFiles(
        inode,
        epoch,
        0,
        List.of(),
        List.of(
            new CommitFiles.File(
                new CommitFiles.Leased(inode, epoch, ExtentCommand.LATEST, true),
                List.of(),
                size,
                1,
                CommitFiles.Name.of(Attr.ROOT, name, true))),
        ExtentCommand.Allocation.NONE);
  }

  private static CommitFiles.File empty(String name) {
    return new CommitFiles.File(
        new CommitFiles.Created(0644, 0, 0, ""),
        List.of(),
        0,
        1,
        CommitFiles.Name.of(Attr.ROOT, name, true));
  }

  private String fresh() {
    return "n" + steps.size() + "x".repeat(random.nextInt(200));
  }

  private String any(List<String> some) {
    return some.get(random.nextInt(some.size()));
  }

  private List<String> all(boolean files) {
    return names.keySet().stream().filter(name -> isFile(name) == files).toList();
  }

  private boolean isFile(String name) {
    return !String.valueOf(names.get(name)).equals("d");
  }
}
