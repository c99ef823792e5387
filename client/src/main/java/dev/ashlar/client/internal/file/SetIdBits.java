package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;

/**
 * Clears set-user-ID and set-group-ID when a user other than root changes a file, as Linux does.
 * The masters do it too, but they know the user only from credentials with a uid.
 */
public final class SetIdBits {
  private SetIdBits() {}

  /** Returns the attributes afterwards. A file that is still being put keeps its mode. */
  public static Attr clear(ClientServices services, Attr file) throws AshlarException {
    if (services.config().uid() == 0
        || file.links() == 0
        || (file.mode() & (Attrs.SET_UID | Attrs.SET_GID)) == 0) {
      return file;
    }
    Attr now = services.masters().getattr(file.inode());
    int mode = Attrs.withoutSetId(now.mode(), now.gid() == services.config().gid());
    Command clear = new Command.SetAttr(file.inode(), Command.SetAttr.MODE, mode, 0, 0, 0, 0);
    // If refused, the masters know more of the user's groups, and decide at the commit.
    return mode == now.mode()
        ? now
        : Calls.orElse(() -> services.masters().change(clear), now, ErrorCode.PERMISSION);
  }
}
