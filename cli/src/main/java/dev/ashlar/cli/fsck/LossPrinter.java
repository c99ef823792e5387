package dev.ashlar.cli.fsck;

import dev.ashlar.cli.Terminal;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.ExtentReply;
import java.io.PrintStream;
import java.util.List;
import java.util.function.Predicate;

/** Prints the files and volumes that have lost data, each with its first ranges. */
record LossPrinter(PrintStream out) {
  private static final int PRINTED_RANGES = 20;

  /**
   * @param shown whether to name the file by a path
   */
  void print(DamagedFile file, Predicate<String> shown) {
    List<String> paths = file.paths().stream().filter(shown).toList();
    if (paths.isEmpty()) {
      return;
    }
    line(
        "lost: "
            + paths.getFirst()
            + ": "
            + file.lostBytes()
            + " of "
            + file.size()
            + " bytes"
            + (file.accepted() ? " (accepted)" : ""));
    DamagedFile.S3Version object = file.object();
    if (object != null) {
      line(
          "  S3 bucket "
              + object.bucket()
              + ", key "
              + object.key()
              + ", version "
              + object.versionId());
    }
    long count = 0;
    for (ExtentReply.Range range : file.lost()) {
      if (count++ < PRINTED_RANGES) {
        line("  bytes " + range.offset() + " to " + (range.offset() + range.length()));
      }
    }
    if (count > PRINTED_RANGES) {
      line("  " + moreRanges(count));
    }
    if (file.links() > 1) {
      line("  one of " + file.links() + " hard links to inode " + SnapshotIds.inode(file.inode()));
    }
    paths.stream().skip(1).forEach(path -> line("  also in " + path));
  }

  void print(VolumeLoss loss) {
    String subject = "volume " + loss.name() + ": ";
    String mark = loss.accepted() ? " (accepted)" : "";
    loss.lost().stream()
        .limit(PRINTED_RANGES)
        .map(range -> "volume bytes " + range.offset() + " to " + (range.offset() + range.length()))
        .forEach(range -> line(subject + range + " are lost" + mark));
    if (loss.lost().size() > PRINTED_RANGES) {
      line(subject + moreRanges(loss.lost().size()));
    }
    if (!loss.detail().isEmpty()) {
      line(subject + loss.detail() + mark);
    }
  }

  void printTotal(long lostBytes) {
    if (lostBytes > 0) {
      out.println("unreadable  " + Plural.of(lostBytes, "byte") + ", counting shared bytes once");
    }
  }

  void printAdvice(FsckReport report, boolean hasAccepted) {
    if (report.counts().containsKey(Problem.Kind.LOST)) {
      out.println(
          "Heal the lost bytes from good copies with 'ashlar repair', or give them up with 'ashlar repair --accept-loss'.");
    } else if (report.counts().containsKey(Problem.Kind.UNNEEDED)) {
      out.println(
          "No checked file needs the lost bytes. 'ashlar repair --accept-loss' gives them up.");
    } else if (hasAccepted && !report.damaged().isEmpty()) {
      out.println("This loss has been accepted.");
    }
  }

  private static String moreRanges(long count) {
    return (count - PRINTED_RANGES) + " more ranges; see --json";
  }

  private void line(String text) {
    out.println(Terminal.harmless(text));
  }
}
