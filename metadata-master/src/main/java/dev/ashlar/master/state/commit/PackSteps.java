package dev.ashlar.master.state.commit;

import dev.ashlar.master.state.extent.ChunkHolder;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.lease.ChangeLog;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.PackedOutcome;
import dev.ashlar.protocol.message.PosixReply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commits the files of a pack in order. Each commit walks the directory tree, so once the work
 * budget of this log entry is spent, a {@link Continuation} commits the rest in later entries.
 */
public record PackSteps(Changes c, DirectoryEntries names, long client) {
  /** A long error message keeps this many characters at each end. */
  private static final int KEPT_CHARACTERS = 300;

  /** Commits one file, or refuses it without a change. */
  public interface FileCommit {
    @Nullable Attr apply(File file);
  }

  /** Like {@link #run}, in the first entry of a command that has staged the {@code next} chunks. */
  public @Nullable MasterReply start(
      Continuation.Kind kind,
      int slot,
      @Nullable ChunkRow chunk,
      List<File> files,
      List<ChunkPlace> next,
      FileCommit commit) {
    FilesCommitted nothing = new FilesCommitted(List.of(), null, next);
    return run(new Continuation.CommitPack(kind, 0, slot, chunk, files, nothing), commit);
  }

  /** Returns the reply, or null if files remain for a later log entry. */
  @Nullable MasterReply run(Continuation.CommitPack pack, FileCommit commit) {
    boolean metered = c.has(OldLevel.READ_BUDGET);
    boolean stepwise = metered && pack.kind() != Continuation.Kind.COMMIT_PACK;
    List<PackedOutcome> outcomes = new ArrayList<>(pack.done().outcomes());
    int[] reasons = Arrays.copyOf(pack.done().reasons(), outcomes.size() + pack.files().size());
    List<Long> modified = new ArrayList<>();
    for (int i = 0; i < pack.files().size(); i++) {
      if (stepwise && i > 0 && c.budget() == 0) {
        suspend(pack, i, new FilesCommitted(outcomes, null, pack.done().next(), reasons));
        return null;
      }
      File file = pack.files().get(i);
      try {
        Attr attr = commit.apply(file);
        outcomes.add(new PackedOutcome(attr, null));
        if (attr != null && file.name() == null) {
          modified.add(attr.inode());
        }
      } catch (Refusal refusal) {
        reasons[outcomes.size()] = refusal.reply().reasonNumber();
        ErrorReply error = stepwise ? shortened(refusal.reply()) : refusal.reply();
        outcomes.add(
            new PackedOutcome(
                null, c.has(FeatureLevel.TYPED_OUTCOMES) ? error : error.withoutReason()));
      }
      if (metered || i == pack.files().size() - 1) {
        ChangeLog.recordPack(c, client, modified, names.takeChanges());
        modified.clear();
        c.spendReads();
      }
    }
    if (pack.holder() != 0) {
      c.delete(Table.PINNED_MAPS.key(pack.holder(), 0));
    }
    return pack.kind() == Continuation.Kind.SMALL_FILE
        ? new PosixReply.SmallFilesCommitted(outcomes, pack.done().next())
        : new FilesCommitted(
            outcomes,
            null,
            pack.done().next(),
            c.level() < OldLevel.ERROR_REASONS ? new int[0] : reasons);
  }

  /** Shortens an error, because every step stores all outcomes again and paths can be long. */
  private static ErrorReply shortened(ErrorReply refusal) {
    String detail = refusal.detail();
    if (detail.codePointCount(0, detail.length()) > 2 * KEPT_CHARACTERS) {
      detail =
          detail.substring(0, detail.offsetByCodePoints(0, KEPT_CHARACTERS))
              + "..."
              + detail.substring(detail.offsetByCodePoints(detail.length(), -KEPT_CHARACTERS));
    }
    return new ErrorReply(refusal.code(), detail, refusal.reasonNumber(), refusal.argument());
  }

  private void suspend(Continuation.CommitPack pack, int next, FilesCommitted done) {
    long holder = pack.holder();
    if (holder == 0 && pack.chunk() != null) {
      holder = ChunkHolder.create(c);
      ChunkHolder.add(c, holder, pack.slot(), pack.chunk());
      c.put(Table.PINNED_MAPS.key(holder, 0), new byte[0]);
    }
    List<File> rest = pack.files().subList(next, pack.files().size());
    c.continueLater(
        new Continuation.CommitPack(pack.kind(), holder, pack.slot(), pack.chunk(), rest, done));
  }
}
