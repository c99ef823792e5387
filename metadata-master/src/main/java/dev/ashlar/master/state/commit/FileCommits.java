package dev.ashlar.master.state.commit;

import dev.ashlar.master.state.access.CommandGuard;
import dev.ashlar.master.state.content.Commits;
import dev.ashlar.master.state.content.ContentChanges;
import dev.ashlar.master.state.content.ExtentEdits;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.content.StepwiseEdit;
import dev.ashlar.master.state.content.WriteAdmission;
import dev.ashlar.master.state.extent.ChunkHolder;
import dev.ashlar.master.state.extent.ExtentEditor;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.posix.Delegations;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Continuation.ContentChange;
import dev.ashlar.master.state.table.Continuation.Kind;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.PendingEdits;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Created;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.CommitFiles.Leased;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Applies {@link CommitFiles}, which publishes a new version of one file or a pack of them. */
public final class FileCommits {
  /** A delegated file has one extent, unless a relocation has split it. */
  private static final int MAX_DELEGATED_EXTENTS = 4;

  /** Applies the operations of a delegation, which are commands of their own. */
  @FunctionalInterface
  public interface DelegatedCommands {
    void apply(Changes c, long client, CommitFiles.Delegated operation, long timeNs);
  }

  private final Changes c;
  private final DelegatedCommands delegated;
  private final long client;
  private final LeaseTable leases;
  private final FileNamer namer;
  private final DirectoryEntries names;

  /** Null unless the caller's credentials are restricted. */
  private final @Nullable CommandGuard guard;

  public FileCommits(Changes c, DirectoryEntries names, long client, DelegatedCommands delegated) {
    this.c = c;
    this.delegated = delegated;
    this.client = client;
    this.names = names;
    leases = new LeaseTable(c);
    namer = new FileNamer(c, names);
    guard = CommandGuard.ifRestricted(c, client);
  }

  public MasterReply apply(CommitFiles m) {
    long weight =
        m.files().stream().map(File::name).filter(Objects::nonNull).mapToLong(Name::weight).sum();
    if (weight > CommitFiles.MAX_NAME_WEIGHT) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "One commit can have 1,024 directories or 1 MiB of extended attributes at most");
    }
    if (!m.isPack()) {
      return commitFile(m, Kind.COMMIT_FILES);
    }
    if (m.parts() != 0
        || m.chunks().size() > 1
        || !m.files().stream().allMatch(FileCommits::isPacked)) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A pack has at most one chunk, each of its files is one range of it, and only the new files have names");
    }
    return commitPack(m, Kind.COMMIT_FILES);
  }

  private static boolean isPacked(File file) {
    boolean whole =
        file.edits().isEmpty()
            ? file.size() == 0
            : file.edits().size() == 1
                && file.edits().getFirst().offset() == 0
                && file.edits().getFirst().length() == file.size();
    return whole && (file.target() instanceof Created) == (file.name() != null);
  }

  /**
   * Commits the file that the chunks are staged under. A large change is left to continuations.
   *
   * @param kind the command that {@code m} was translated from
   */
  public MasterReply commitFile(CommitFiles m, Kind kind) {
    leases.require(m.inode(), m.epoch(), client);
    File next = m.files().getFirst();
    Leased target = (Leased) next.target();
    InodeRow file = check(target, next);
    ExtentEdits.requireCount(m.parts(), ExtentEdits.MAX_PARTS, "parts of a commit");
    ExtentEdits.requireCommandSize(m.chunks(), next.edits());
    namer.checkQuota(file, next.name(), () -> allEdits(m, next), next.size());
    ContentChange change = ContentChanges.of(kind, target, next, m.parts(), m.chunks());
    if (StepwiseEdit.startIfLarge(c, file.attr(), change)) {
      return new MasterReply.Done();
    }
    PendingEdits all = ExtentEdits.takeParts(c, m.inode(), m.parts(), change.last());
    Map<Integer, ChunkRow> chunks = new Commits(c).commit(m.inode(), m.epoch(), all.chunks());
    ExtentEdits.requireEdits(all.edits(), chunks);
    return publish(file, change, all.edits(), chunks, m.next());
  }

  /** Ends the checked commit of a leased file, whose chunks are adopted, within this log entry. */
  public MasterReply publish(
      InodeRow file,
      ContentChange change,
      List<ExtentCommand.Edit> edits,
      Map<Integer, ChunkRow> chunks,
      ExtentCommand.Allocation next) {
    List<ChunkPlace> staged =
        change.release() ? List.of() : new Staging(c).stage(change.inode(), change.epoch(), next);
    ExtentEdits.apply(c, file, change, edits, chunks);
    return ContentChanges.reply(
        c, change.kind(), namer.finish(change.inode(), change.name(), change.release()), staged);
  }

  private List<ExtentCommand.Edit> allEdits(CommitFiles m, File next) {
    List<ExtentCommand.Edit> edits = new ArrayList<>(next.edits());
    for (int part = 0; part < m.parts() && edits.size() < ExtentCommand.MAX_ATOMIC_EDITS; part++) {
      edits.addAll(ExtentEdits.part(c, m.inode(), part).edits());
    }
    return edits;
  }

  /** Validates the next version of a leased file, and clears set-ID bits as a write requires. */
  private InodeRow check(Leased target, File next) {
    leases.require(target.inode(), target.epoch(), client);
    Name name = next.name();
    if (guard != null && name != null) {
      guard.checkName(target.inode(), name);
    }
    InodeRow file = Inodes.file(c, target.inode());
    ExtentEdits.requireVersion(c, file.attr(), target.baseVersion());
    ExtentEdits.requireSize(file.attr(), next.size());
    namer.check(file, name, target.release());
    if (guard != null) {
      guard.clearSetId(target.inode());
    }
    return Inodes.file(c, target.inode());
  }

  /** Commits the chunk of a pack, or refuses the command. Then commits or refuses each file. */
  public MasterReply commitPack(CommitFiles m, Kind kind) {
    if (!m.chunks().isEmpty() || m.next().count() != 0) {
      leases.require(m.inode(), m.epoch(), client);
    }
    ExtentEdits.requireCount(m.files().size(), CommitFiles.MAX_FILES, "files in one pack");
    for (File file : m.files()) {
      if (file.target() instanceof Leased target) {
        leases.requireIdle(target.inode());
      }
    }
    Map<Integer, ChunkRow> chunks = new Commits(c).commit(m.inode(), m.epoch(), m.chunks());
    m.files().stream()
        .flatMap(file -> file.edits().stream())
        .forEach(edit ->
            ExtentEdits.requireInside(
                ExtentEdits.lengths(chunks), edit.slot(), edit.chunkOffset(), edit.length()));
    List<ChunkPlace> staged = new Staging(c).stage(m.inode(), m.epoch(), m.next());
    c.accept();
    for (ChunkRow chunk : chunks.values()) {
      long pack = c.counters().nextInode();
      c.chunkChanges().putChunkEntry(ChunkEntry.unreferenced(pack, chunk).asPack(pack));
    }
    int slot = m.chunks().isEmpty() ? 0 : m.chunks().getFirst().index();
    MasterReply reply =
        new PackSteps(c, names, client)
            .start(
                kind,
                slot,
                chunks.get(slot),
                m.files(),
                staged,
                file -> commitPacked(file, chunks));
    return reply == null ? new MasterReply.Done() : reply;
  }

  /** Commits the next files of a pack, and returns the reply after the last. */
  public static @Nullable MasterReply resume(
      Changes c, Continuation.CommitPack pack, DelegatedCommands delegated) {
    long client = c.owner().client();
    DirectoryEntries names = new DirectoryEntries(c);
    FileCommits commits = new FileCommits(c, names, client, delegated);
    Map<Integer, ChunkRow> chunks =
        pack.chunk() == null ? Map.of() : Map.of(pack.slot(), pack.chunk());
    return new PackSteps(c, names, client)
        .run(
            pack,
            file -> {
              c.spend(1); // this entry does not list the file
              // A directory may have been delegated since the first entry.
              if (file.name() != null && Delegations.coversAny(c, file.name())) {
                throw new Refusal(ErrorCode.CONFLICT, Delegations.RECALLED.detail());
              }
              return commits.commitPacked(file, chunks);
            });
  }

  private @Nullable Attr commitPacked(File file, Map<Integer, ChunkRow> chunks) {
    return switch (file.target()) {
      case Leased target -> replaceContent(target, file, chunks);
      case Created target -> create(target, file, chunks);
      case CommitFiles.Delegated target -> applyDelegated(target, file, chunks);
    };
  }

  /** Replaces a file's content. Validates first, because a refusal does not undo the pack. */
  private Attr replaceContent(Leased target, File next, Map<Integer, ChunkRow> chunks) {
    InodeRow file = check(target, next);
    namer.checkQuota(file, null, next::edits, next.size());
    Attr attr = ExtentEdits.nextVersion(c, file.attr(), next.size(), next.modifiedNs());
    FileMap map = c.fileMap(target.inode());
    boolean simple =
        map == null
            ? file.attr().size() == 0
            : map.totals().extents() <= 1 && map.totals().bytes() == file.attr().size();
    ContentChange change = ContentChanges.of(Kind.SMALL_FILE, target, next, 0, List.of());
    if (!simple && !ContentChanges.tryReserve(c, file.attr(), change)) {
      long holder = ChunkHolder.create(c);
      chunks.forEach((slot, chunk) -> ChunkHolder.add(c, holder, slot, chunk));
      StepwiseEdit.start(c, change, holder, ChunkHolder.VERSION);
      return attr; // this edit cannot fail, and the reply waits for it
    }
    overwrite(file, extent(next, chunks), attr);
    return namer.finish(target.inode(), null, target.release());
  }

  /** Creates a file. Validates first, because a refusal does not undo the pack. */
  private Attr create(Created requested, File file, Map<Integer, ChunkRow> chunks) {
    Name name = Objects.requireNonNull(file.name());
    if (guard != null) {
      guard.checkName(name);
    }
    InodeRow directory = namer.check(name);
    long parent = directory.attr().inode();
    Created target = guard == null ? requested : guard.assignOwner(requested, parent);
    Policy policy = Inodes.policyFor(c, parent, target.policy());
    Optional<ExtentRow> extent = extent(file, chunks);
    if (extent.isPresent()) {
      requirePolicy(c, name::name, policy, Policies.of(c.policyOf(extent.get().group())));
    }

    return namer.create(
        directory,
        target,
        policy,
        file,
        attr -> extent.ifPresent(range -> ExtentEditor.initPacked(c, attr, range)));
  }

  /** Returns the attributes of a file that got content, and null for other operations. */
  private @Nullable Attr applyDelegated(
      CommitFiles.Delegated target, File file, Map<Integer, ChunkRow> chunks) {
    if (target.command() != null) {
      delegated.apply(c, client, target, file.modifiedNs());
      return null;
    }
    new Delegations(c)
        .apply(
            client,
            target,
            file.modifiedNs(),
            targets -> targets.inode(target.inode()),
            () -> replaceDelegatedContent(target.inode(), file, chunks));
    return Inodes.existing(c, target.inode()).attr();
  }

  /** If the pack has another policy than the file, compaction moves the bytes later. */
  private void replaceDelegatedContent(long inode, File next, Map<Integer, ChunkRow> chunks) {
    InodeRow file = Inodes.writableFile(c, inode);
    new WriteAdmission(c).requireFree(inode);
    FileMap map = c.fileMap(inode);
    if (map != null && map.totals().extents() > MAX_DELEGATED_EXTENTS) {
      throw new Refusal(ErrorCode.INVALID, Inodes.path(c, inode) + ": is no longer a small file");
    }
    overwrite(
        file,
        extent(next, chunks),
        Attrs.content(file.attr(), next.size(), next.modifiedNs(), c.nowNs()));
  }

  private void overwrite(InodeRow file, Optional<ExtentRow> content, Attr attr) {
    ExtentEditor editor = ExtentEditor.next(c, file.attr());
    editor.punch(0, file.attr().size());
    content.ifPresent(editor::write);
    c.putAttr(file, attr);
  }

  /** Requires the pack to have the file's policy, or a narrow code that may stand in for it. */
  public static void requirePolicy(Changes c, Supplier<String> file, Policy wanted, Policy pack) {
    if (!pack.equals(wanted) && !Policies.standsIn(c.level(), pack, wanted)) {
      throw new Refusal(
          ErrorCode.CONFLICT, file.get() + ": has policy " + wanted + ", its pack " + pack);
    }
  }

  /** The only extent of a file in a pack, unless the file is empty. */
  private static Optional<ExtentRow> extent(File file, Map<Integer, ChunkRow> chunks) {
    return file.edits().stream().findFirst().map(edit -> ExtentEdits.extent(edit, chunks));
  }
}
