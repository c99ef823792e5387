package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** An admin's change of the servers, disks or masters. Answered by {@link MasterReply.Text}. */
public sealed interface AdminRequest extends MasterRequest.Admin {
  /** The words that a user types after {@code ashlar} for this request. */
  String commandLine();

  /** The order is the wire format: append only. */
  enum ServerChange {
    DRAIN,
    MAINTENANCE,
    RESUME,
    REMOVE
  }

  /** The order is the wire format: append only. */
  enum DiskChange {
    DRAIN,
    FAIL,
    RESUME,
    REMOVE,
    ACCEPT,
    CLEAR
  }

  /**
   * @param force whether to skip the safety checks
   * @param maintenanceMs how long a maintenance lasts
   * @param host if not null, the change spares a later host of that name. It needs level 8
   */
  @Tag(8600)
  @Needs(Privilege.ADMIN)
  record ChangeServer(
      ServerChange change,
      String server,
      boolean force,
      long maintenanceMs,
      @Nullable KnownHost host)
      implements AdminRequest {
    public ChangeServer(ServerChange change, String server) {
      this(change, server, false, 0, null);
    }

    @Override
    public String commandLine() {
      return "server "
          + change.name().toLowerCase(Locale.ROOT)
          + " "
          + server
          + (force ? " --force" : "");
    }
  }

  /**
   * @param disk an id or SERVER:PATH. {@link DiskChange#CLEAR} also takes a server
   * @param force whether to skip the safety checks
   */
  @Tag(8601)
  @Needs(Privilege.ADMIN)
  record ChangeDisk(DiskChange change, String disk, boolean force) implements AdminRequest {
    public ChangeDisk(DiskChange change, String disk) {
      this(change, disk, false);
    }

    @Override
    public String commandLine() {
      return "disk "
          + change.name().toLowerCase(Locale.ROOT)
          + " "
          + disk
          + (force ? " --force" : "");
    }
  }

  @Tag(8602)
  @Needs(Privilege.ADMIN)
  record SetDefaultPolicy(String policy) implements AdminRequest {
    @Override
    public String commandLine() {
      return "policy default " + policy;
    }
  }

  /** A request about the Raft group. */
  sealed interface OfMasters extends AdminRequest {}

  /** Has the receiving master write a Raft snapshot, whether it leads or not. */
  @Tag(8603)
  @Needs(Privilege.ADMIN)
  record WriteSnapshot() implements OfMasters {
    @Override
    public String commandLine() {
      return "masters snapshot";
    }
  }

  @Tag(8604)
  @Needs(Privilege.ADMIN)
  record TransferLeadership(String master) implements OfMasters {
    @Override
    public String commandLine() {
      return "masters transfer " + master;
    }
  }

  @Tag(8605)
  @Needs(Privilege.ADMIN)
  record AddMaster(String name, String raftAddress, String clientAddress) implements OfMasters {
    @Override
    public String commandLine() {
      return String.join(" ", "masters add", name, raftAddress, clientAddress);
    }
  }

  @Tag(8606)
  @Needs(Privilege.ADMIN)
  record RemoveMaster(String name) implements OfMasters {
    @Override
    public String commandLine() {
      return "masters remove " + name;
    }
  }

  @Tag(8607)
  @Needs(Privilege.ADMIN)
  record ReplaceMaster(String old, String name, String raftAddress, String clientAddress)
      implements OfMasters {
    @Override
    public String commandLine() {
      return String.join(" ", "masters replace", old, name, raftAddress, clientAddress);
    }
  }
}
