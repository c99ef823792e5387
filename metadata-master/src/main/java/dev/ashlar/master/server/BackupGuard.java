package dev.ashlar.master.server;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.query.QueryFootprint;
import dev.ashlar.master.query.QueryFootprint.Content;
import dev.ashlar.master.state.Declarations;
import dev.ashlar.master.state.access.PrivateFiles;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.access.RoleTable;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.Privilege;
import dev.ashlar.protocol.rpc.RpcRequest;
import dev.ashlar.protocol.security.PeerIdentity;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Hides {@link PrivateFiles} from ordinary clients: the metadata backups that earlier releases have
 * left on the disks, which hold S3 secrets, and the files that another identity has staged. Clients
 * limited to a uid, path or volume need no such guard: they reach only named files and their own.
 * Errors are {@link Refusal}s.
 */
record BackupGuard(Metadata metadata, PeerIdentity peer) {
  /** The guard for the sender of a request; null if it needs none. */
  static @Nullable BackupGuard of(RpcRequest r, Metadata metadata) {
    PeerIdentity peer = r.identity();
    return peer == null || !RoleTable.grants(peer, Privilege.READ_ALL)
        ? null
        : new BackupGuard(metadata, peer);
  }

  /** Whether the sender of a request may read backups, and so every block. */
  static boolean isTrusted(@Nullable PeerIdentity peer) {
    return peer == null || RoleTable.grants(peer, Privilege.OBSERVE);
  }

  private boolean test(String stager, Predicate<PrivateFiles> test) {
    return metadata.read(t -> test.test(new PrivateFiles(t, stager)));
  }

  private boolean hides(Predicate<PrivateFiles> test) {
    return !isTrusted(peer) && test(peer.name(), test);
  }

  private boolean hides(Attr file) {
    return file.links() == 0 && hides(files -> files.contains(file.inode()));
  }

  /**
   * Refuses a query that names a private file or chunk. Compaction is refused for every sender,
   * because it would copy their bytes into chunks that other files share.
   */
  void check(MasterRequest query) {
    switch (QueryFootprint.of(query).content()) {
      case Content.File m -> requireReadable(m.inode(), m.version());
      case Content.Chunk m -> {
        Predicate<PrivateFiles> isPrivate = files -> files.containsChunk(m.group(), m.chunk());
        if (m.forCompaction() ? test("", isPrivate) : hides(isPrivate)) {
          throw ExtentQueries.unreferenced(m.chunk());
        }
      }
      case Content.Named _ -> {}
    }
  }

  /** Removes the chunks of private files from a listing. */
  Message filter(Message reply) {
    return switch (reply) {
      case ExtentReply.ContentPage m ->
          new ExtentReply.ContentPage(
              m.files().stream().filter(file -> !hides(file.attr())).toList(), m.next());
      // The last file of a page is the cursor for the next one.
      case ExtentReply.FileCandidates m ->
          new ExtentReply.FileCandidates(
              m.files().stream()
                  .filter(file ->
                      file.attr().links() > 0
                          || !test("", files -> files.contains(file.attr().inode())))
                  .toList(),
              m.next());
      default -> reply;
    };
  }

  /** Returns the permitted form of a command. */
  Command permit(MasterRequest.Submit s) {
    switch (s.command()) {
      case ExtentCommand.Relocate m -> {
        return withoutPrivateSources(m);
      }
      case ExtentCommand.CloneRange m -> {
        if (!Authorizer.isDecided(s, metadata)) {
          requireReadable(m.source(), m.sourceVersion());
        }
      }
      default -> {
        long file = Declarations.of(s.command()).unleasedFile();
        if (file != 0) {
          requireNotStaged(file);
        }
      }
    }
    return s.command();
  }

  /** The state machine skips the moves from deleted chunks in the same way. */
  private Command withoutPrivateSources(ExtentCommand.Relocate m) {
    Map<List<Long>, Boolean> hidden = new HashMap<>();
    return new ExtentCommand.Relocate(
        m.inode(),
        m.epoch(),
        m.chunks(),
        m.moves().stream()
            .filter(move ->
                !hidden.computeIfAbsent(
                    List.of(move.group(), move.chunk()),
                    _ -> hides(files -> files.containsChunk(move.group(), move.chunk()))))
            .toList());
  }

  private void requireReadable(long inode, long version) {
    if (hides(files -> files.contains(inode))) {
      throw version == ExtentCommand.LATEST
          ? Refusal.noSuchInode(inode)
          : Refusal.versionGone(inode, version);
    }
  }

  private void requireNotStaged(long inode) {
    if (hides(files -> files.mayBeStaged(inode))) {
      throw Refusal.noSuchInode(inode);
    }
  }
}
