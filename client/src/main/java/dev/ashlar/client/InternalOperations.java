package dev.ashlar.client;

import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.SessionChannel;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommandChannel;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/**
 * The operations that only Ashlar's own gateways and jobs need. They are no part of the API, and
 * may change in any release. Thread-safe.
 */
public final class InternalOperations {
  private final ClientServices services;
  private final NewFiles newFiles;
  private final WriterThrottle throttle;

  InternalOperations(ClientServices services, NewFiles newFiles, WriterThrottle throttle) {
    this.throttle = throttle;
    this.newFiles = newFiles;
    this.services = services;
  }

  /** Punches a hole and publishes only that, which works when a full cluster fails every fsync. */
  public void punchHoleNow(FileHandle handle, long offset, long length) throws AshlarException {
    handle.writable().punchHoleNow(offset, length);
  }

  /** Lets the handle use the capacity reserved for compaction: only for writes that free space. */
  public void useReserve(FileHandle handle, boolean allowed) throws AshlarException {
    handle.writable().useReserve(allowed);
  }

  /**
   * Fails with LEASE_LOST if the handle is fenced. Sends nothing while renewals are on schedule.
   */
  public void checkLease(FileHandle handle) throws AshlarException {
    handle.writable().checkLease();
  }

  /**
   * The version of a file that has no writer. No writer can open the file until {@link
   * ExtentRequest.LeaseVersion#TERM} after the start of this call. Empty if the file has a writer,
   * or the cluster cannot promise that. Changes that need no open file, such as a removal, do not
   * wait.
   */
  public OptionalLong leaseVersion(long inode) throws AshlarException {
    long version =
        services
            .masters()
            .query(new ExtentRequest.LeaseVersion(inode), ExtentReply.VersionLeased.class)
            .version();
    return version < 0 ? OptionalLong.empty() : OptionalLong.of(version);
  }

  /**
   * Ends the write lease of a file, if there is one, as if it had expired. Its holder loses the
   * changes since its last fsync.
   */
  public void breakLease(long inode) throws AshlarException {
    breakLease(inode, "", new byte[0]);
  }

  /** Like {@link #breakLease(long)}, but fails with CONFLICT unless an xattr has this value. */
  public void breakLease(long inode, String xattr, byte[] expected) throws AshlarException {
    services.masters().run(new Command.BreakLease(inode, xattr, expected));
  }

  /** Sends the command with which the CSI driver detaches a volume. */
  public void detach(Command.Detach command) throws AshlarException {
    services.masters().run(command);
  }

  /** Submits any command in the session of this client. */
  public CommandChannel commandChannel() {
    return new SessionChannel(services.masters(), services.config().uid(), services.config().gid());
  }

  /** Opens a file for writing with a command that grants its lease. */
  public FileHandle open(Command lease) throws AshlarException {
    return new FileHandle(OpenMode.WRITE, MutableFile.open(services, throttle, lease));
  }

  /** The epoch of a handle's write lease. */
  public long leaseEpoch(FileHandle handle) throws AshlarException {
    return handle.writable().leaseEpoch();
  }

  /** Asks the masters whether a handle still has its write lease, and fails if it has not. */
  public void confirmLease(FileHandle handle) throws AshlarException {
    handle.writable().renewLease();
  }

  /**
   * Makes an empty file share all data of another, in steps of bounded cost. Fails with
   * VERSION_GONE if that changes.
   */
  public void share(Attr source, FileHandle target) throws AshlarException {
    long done = 0;
    for (long step = 1; step > 0 && done < source.size(); done += step) {
      step =
          target
              .writable()
              .cloneRange(source.inode(), done, done, source.size() - done, false)
              .length();
    }
    if (services
            .masters()
            .query(new MasterRequest.GetAttr(source.inode()), MasterReply.AttrReply.class)
            .attr()
            .version()
        != source.version()) {
      throw new AshlarException(
          ErrorCode.VERSION_GONE, "The source has changed while it was copied");
    }
  }

  /** A client lease, which shows the masters that its holder is alive. It is taken on first use. */
  public Presence newPresence() {
    return new Presence(new ClientLease(services, Duration.ZERO));
  }

  /** See {@link #newPresence}. Thread-safe. */
  public static final class Presence implements AutoCloseable {
    private final ClientLease lease;

    private Presence(ClientLease lease) {
      this.lease = lease;
    }

    /** Returns the epoch of the lease, which is taken again if it has ended. */
    public long acquire() throws AshlarException {
      return lease.call(epoch -> epoch);
    }

    /** Whether the lease lasts, as far as this client knows. */
    public boolean isHeld() {
      return lease.current() != 0;
    }

    /** Notes that the masters have ended a lease. */
    public void lost(long epoch) {
      lease.lost(epoch);
    }

    @Override
    public void close() {
      lease.close();
    }
  }

  /**
   * Makes a call fail once no leader has answered it for this long, instead of at the master
   * deadline. That deadline still bounds other waits, such as those for a lease or for chunk
   * servers.
   */
  public void limitOutageWait(Duration limit) {
    services.masters().limitOutageWait(limit);
  }

  /**
   * Like {@code AshlarFileSystem.stage}, but an interrupted upload can be resumed: the writer's
   * size tells where to go on. The masters keep what it has written for two days. Under a quota
   * they keep it for an hour, and in a nearly full cluster not at all.
   *
   * @param source identifies the content in up to 64 characters. A part of any other is dropped
   * @param fences whether to take the part from a writer whose lease has not yet ended
   */
  public FileWriter stageResumable(
      long parent, String name, StageOptions options, String source, boolean fences)
      throws AshlarException {
    FileNames.check(name);
    PutOptions put = options.at(parent, List.of(), name);
    ExtentCommand.ResumePart resume =
        new ExtentCommand.ResumePart(parent, name, source, services.config().uid(), fences);
    return newFiles.stage(
        new PutOptions(put.name(), put.mode(), put.policy(), put.expectedSize(), resume), options);
  }

  /** Drops what an interrupted {@link #stageResumable} has written. */
  public void discardPart(long parent, String name) throws AshlarException {
    services
        .masters()
        .run(new ExtentCommand.ResumePart(parent, name, "", services.config().uid(), false));
  }

  /**
   * Like {@code AshlarFileSystem.readdir}, but shows files as of their last commit, which does not
   * interrupt their journals.
   */
  public MasterReply.Entries readdirCommitted(long inode, String after, int limit)
      throws AshlarException {
    return services
        .masters()
        .query(
            new CommittedRequest.CommittedReadDir(new MasterRequest.ReadDir(inode, after, limit)),
            MasterReply.Entries.class);
  }

  /** The totals of a file's extent map, and the host that is writing it. */
  public ExtentReply.FileUsage usage(long inode) throws AshlarException {
    return services.masters().usage(inode);
  }

  /** One page of a file's extent map, for diagnostics. */
  public ExtentReply.Extents extents(ExtentRequest.GetExtents request) throws AshlarException {
    return services.masters().query(request, ExtentReply.Extents.class);
  }
}
