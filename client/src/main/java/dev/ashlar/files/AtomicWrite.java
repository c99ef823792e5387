package dev.ashlar.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Owner;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.StoredAcl;
import dev.ashlar.client.policy.DefaultPolicyChanges;
import dev.ashlar.files.FileOption.Kind;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/** The stream of {@link AshlarFiles#create}. Closing it only ends the writes. */
final class AtomicWrite extends OutputStream {
  private final Session session;
  private final Path path;
  private final FileWriter writer;
  private boolean closed;

  private AtomicWrite(Session session, Path path, FileWriter writer) {
    this.session = session;
    this.path = path;
    this.writer = writer;
  }

  /**
   * Stages a file, lets the application fill it, and commits it.
   *
   * @param size -1 if it is unknown
   */
  static FileStatus create(
      Session session, Path path, long size, IoConsumer<OutputStream> content, FileOption[] given)
      throws IOException {
    GivenOptions options =
        GivenOptions.of(
            "create",
            given,
            Kind.REPLACE,
            Kind.IF_UNCHANGED,
            Kind.MODE,
            Kind.OWNER,
            Kind.MODIFIED,
            Kind.POLICY,
            Kind.XATTR);
    Credentials credentials = session.client().credentials();
    if (options.has(Kind.OWNER)
        && credentials != null
        && Caller.of(credentials.identity()).uid() != 0) {
      // The commit would ignore it.
      throw session.failure(
          path,
          ErrorCode.PERMISSION,
          "Credentials with a uid cannot choose the owner of a new file");
    }
    boolean replace = options.has(Kind.REPLACE) || options.has(Kind.IF_UNCHANGED);
    if (replace) {
      var _ = session.provider().changeableEntry(path);
    }
    int mode = Modes.masked(StageOptions.DEFAULT.mode());
    if (replace && !options.has(Kind.MODE)) {
      mode = Modes.within(mode, session.call(path, () -> modeOfReplaced(session.client(), path)));
    }
    StageOptions stage = stageOptions(options, mode).withReplace(replace).withExpectedSize(size);
    try (FileWriter writer =
        session.callInterruptibly(path, () -> session.client().stage(path.toString(), stage))) {
      try (AtomicWrite out = new AtomicWrite(session, path, writer)) {
        content.accept(out);
      }
      DefaultPolicyChanges policies = new DefaultPolicyChanges(session.client());
      Attr attr =
          session.callInterruptibly(
              path,
              () -> writer.commit(policies.withChoice(commitOptions(options), stage.policy())));
      boolean isEpoch = options.get(Kind.MODIFIED, Long.class).equals(Optional.of(0L));
      return new FileStatus(
          path.toString(),
          isEpoch // a commit cannot express that time
              ? session.call(
                  path, () -> session.client().setattr(attr.inode(), AttrChange.NONE.modifiedNs(0)))
              : attr);
    }
  }

  private static int modeOfReplaced(AshlarFileSystem fs, Path path) throws AshlarException {
    return Calls.orElse(
        () -> StoredAcl.modeWithout(fs, fs.resolve(path.toString()).attr()),
        0777,
        ErrorCode.NOT_FOUND,
        ErrorCode.NOT_DIRECTORY,
        ErrorCode.INVALID,
        ErrorCode.PERMISSION);
  }

  private static StageOptions stageOptions(GivenOptions options, int defaultMode) {
    return StageOptions.DEFAULT
        .withMode(options.get(Kind.MODE, Integer.class).orElse(defaultMode))
        .withPolicy(options.get(Kind.POLICY, String.class).orElse(""))
        .withModified(options.get(Kind.MODIFIED, Long.class).orElse(StageOptions.NOW));
  }

  private static CommitOptions commitOptions(GivenOptions options) {
    CommitOptions commit = CommitOptions.DEFAULT;
    for (Map.Entry<?, ?> xattr : options.all(Kind.XATTR, Map.Entry.class)) {
      commit = commit.withXattr((String) xattr.getKey(), (byte[]) xattr.getValue());
    }
    for (Owner owner : options.all(Kind.OWNER, Owner.class)) {
      commit = commit.withOwner(owner);
    }
    for (FileStatus expected : options.all(Kind.IF_UNCHANGED, FileStatus.class)) {
      commit = commit.ifUnchanged(expected.attr());
    }
    return commit;
  }

  @Override
  public void write(int value) throws IOException {
    write(new byte[] {(byte) value}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    if (closed) {
      throw new IOException(path + ": the stream is closed");
    }
    var _ =
        session.callInterruptibly(path, () -> writer.write(ByteBuffer.wrap(bytes, offset, length)));
  }

  @Override
  public void close() {
    closed = true;
  }
}
