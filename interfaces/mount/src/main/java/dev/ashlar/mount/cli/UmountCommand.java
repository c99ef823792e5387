package dev.ashlar.mount.cli;

import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.mount.AshlarMount;
import dev.ashlar.mount.linux.KernelMount;
import java.io.IOException;
import java.nio.file.Path;
import org.apache.commons.cli.Options;

/** {@code ashlar umount}: unmounts, even if the cluster or the mount's process is down. */
public final class UmountCommand extends DescribedCommand {
  public UmountCommand() {
    super(
        "umount MOUNTPOINT [--force]",
        "unmount a mounted cluster",
        """
        Waits for the queued changes of --writeback, unless --force is given. Otherwise it also works
        while the cluster is unreachable, and after the mount's process has died.
        """,
        "ashlar umount /mnt/ashlar");
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(null, "force", false, "unmount even if in use; calls on open files then fail");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    Path target = MountCommand.mountPoint(in);
    KernelMount mount =
        KernelMount.at(target)
            .filter(found -> found.type().equals(AshlarMount.TYPE))
            .orElseThrow(() ->
                new FailedException(
                    target + " is not an Ashlar mount; 'findmnt -t fuse.ashlar' lists them"));
    if (!in.has("force")) {
      AshlarMount.sync(target);
    }
    mount.unmount(in.has("force"));
    return ExitCode.GOOD;
  }
}
