package dev.ashlar.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Boots Debian's kernel with a busybox initramfs under qemu's software emulation. */
final class Guest {
  private static final String INIT =
      """
      #!/bin/busybox sh
      /bin/busybox --install -s /bin
      mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
      for module in /modules/*; do insmod $module 2>/dev/null; done
      sh -e /test || echo "FAILED with exit code $?"
      poweroff -f
      """;

  private Guest() {}

  static void require() {
    VolumeRig.require(
        "qemu-system-x86, busybox-static, cpio and ASHLAR_GUEST_KERNEL (see .ci/fetch-kernel)",
        "type qemu-system-x86_64 busybox cpio && [ -f \"$ASHLAR_GUEST_KERNEL/vmlinuz\" ]");
  }

  /**
   * Runs a script in a guest, which then powers off. The job's input and output are its console.
   *
   * @param devices further arguments for qemu, as shell text
   */
  static VolumeRig.Job boot(VolumeRig rig, Path dir, String script, String devices)
      throws IOException {
    Path root = Files.createDirectory(dir.resolve("initramfs"));
    Files.writeString(root.resolve("init"), INIT);
    Files.writeString(root.resolve("test"), script);
    rig.sh(
        """
        cd initramfs; mkdir bin dev mnt proc sys tmp; chmod +x init
        cp "$(command -v busybox)" bin; cp -r "$ASHLAR_GUEST_KERNEL/modules" .
        find . | cpio --quiet -o -H newc > ../initramfs.cpio
        """);
    return bootAnother(rig, devices);
  }

  /** Starts a further guest with the script of {@link #boot}. */
  static VolumeRig.Job bootAnother(VolumeRig rig, String devices) throws IOException {
    return rig.background(
        """
        exec qemu-system-x86_64 -accel tcg -nodefaults -display none -serial stdio -no-reboot \
          -kernel "$ASHLAR_GUEST_KERNEL/vmlinuz" -initrd initramfs.cpio \
          -append 'console=ttyS0 loglevel=1 panic=-1 mitigations=off' \
        """
            + " "
            + devices);
  }
}
