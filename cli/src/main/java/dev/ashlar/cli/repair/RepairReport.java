package dev.ashlar.cli.repair;

import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;

/** Prints the outcome of a repair or an acceptance, and adds it to the cluster's events. */
public final class RepairReport {
  private static final String NO_PROOF =
      """
      What is still lost was not changed, because there is no proof that a copy has the original bytes. Even a good
      copy has none if a checksum also covers bytes that it lacks, such as those of a neighbouring or deleted file.
      Small files prove each other, so repair their whole directory in one command. If that does not help, store the
      data again from your copy with 'ashlar put' or 'ashlar volume import'. That makes a new version: snapshots, clones
      and old S3 versions keep the damaged one until they are deleted.
      To give up the rest, run 'ashlar repair --accept-loss'.\
      """;

  private final AshlarFileSystem fs;
  private final PrintStream out;
  private final Subjects subjects;
  private final long lostAtStart;
  private long changed;
  private long stillLost;
  private String first = "";

  /** To be created before the repair. */
  public RepairReport(AshlarFileSystem fs, PrintStream out, Subjects subjects) throws IOException {
    this.fs = fs;
    this.out = out;
    this.subjects = subjects;
    lostAtStart = subjects.lostBytes();
  }

  /** Returns whether everything is repaired. */
  public boolean printRepaired(List<String> obstacles) throws IOException {
    subjects.forEach(subject -> {
      long left = subject.lostBytes();
      if (left < subject.lostAtStart()) {
        add("repaired", subject, subject.lostAtStart() - left);
      }
      if (left > 0) {
        stillLost++;
        line("still lost: " + subject.label() + ": " + Plural.of(left, "byte"));
      }
    });
    long bytes = lostAtStart - subjects.lostBytes();
    if (changed > 0) {
      note(false, bytes);
    }
    obstacles.forEach(this::line);
    if (changed + stillLost == 0 && obstacles.isEmpty()) {
      out.println(
          "No lost data is known there. With --verify, it first reads everything to find damage.");
    } else {
      out.println(
          "Repaired "
              + Plural.of(bytes, "byte")
              + (stillLost == 0
                  ? "."
                  : ". "
                      + stillLost
                      + (stillLost == 1 ? " file or volume lacks" : " files or volumes lack")
                      + " data now."));
    }
    if (stillLost > 0 && obstacles.isEmpty()) {
      out.println(NO_PROOF);
    }
    return stillLost == 0 && obstacles.isEmpty();
  }

  /**
   * @param chunks whose loss has been accepted just now
   */
  public void printAccepted(long chunks) throws IOException {
    if (chunks == 0) {
      out.println("There is no loss to accept.");
      return;
    }
    subjects.forEach(subject -> {
      if (subject.lostAtStart() > 0) {
        add("accepted", subject, subject.lostAtStart());
      }
    });
    note(true, lostAtStart);
    out.println(
        "Accepted the loss in "
            + Plural.of(chunks, "chunk")
            + ". "
            + (changed == 0
                ? "No file needs the lost bytes."
                : "Reads of the lost bytes still fail, and 'ashlar fsck' still lists them."));
  }

  private void add(String verb, Subject subject, long count) {
    first = changed++ == 0 ? subject.label() : first;

    line(verb + ": " + subject.label() + ": " + Plural.of(count, "byte"));
  }

  private void note(boolean accepted, long bytes) throws AshlarException {
    var note = new LossRequest.NoteOutcome(accepted, bytes, changed, first);
    var _ = fs.admin().losses(note, MasterReply.Done.class);
  }

  private void line(String text) {
    out.println(Terminal.harmless(text));
  }
}
