package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** Ceph with one monitor, six BlueStore OSDs and an RBD image at 4+2. */
final class CephPeer extends Peer {
  private static final int OSDS = 6;

  /** The recovery throttles are opened, and each OSD gets 1 GiB of memory instead of 4. */
  private static final String CONFIGURATION =
      """
      [global]
      fsid = 11111111-2222-3333-4444-555555555555
      mon_host = v2:127.0.0.1:3300
      public_addr = 127.0.0.1
      auth_cluster_required = none
      auth_service_required = none
      auth_client_required = none
      run_dir = DIR
      admin_socket =
      log_file = DIR/$name.log
      mon_cluster_log_file = DIR/cluster.log
      crash_dir = DIR
      mon_data = DIR/mon
      mgr_data = DIR/mgr
      osd_data = DIR/osd.$id
      mgr_initial_modules =
      mgr_stats_period = 1
      osd_crush_chooseleaf_type = 0
      osd_pool_default_pg_autoscale_mode = off
      osd_memory_target = 1073741824
      bluestore_block_size = 17179869184
      osd_op_queue = wpq
      osd_max_backfills = 8
      osd_recovery_max_active = 16
      osd_recovery_sleep_hdd = 0
      osd_recovery_sleep_hybrid = 0
      """;

  private static final String CLEAN =
      "timeout 60 ceph pg stat | grep -E '^([0-9]+) pgs: \\1 active.clean;'";

  private final Comparison.Disks disks;
  private final List<Process> osds = new ArrayList<>();
  private int jobs;

  CephPeer(Path dir, Comparison.Disks disks) {
    super(dir, Map.of("CEPH_CONF", dir.resolve("ceph.conf").toString()));
    this.disks = disks;
  }

  void start(long imageBytes) throws IOException {
    open();
    Files.writeString(dir.resolve("ceph.conf"), CONFIGURATION.replace("DIR", dir.toString()));
    shell("mkdir mon mgr; ceph-mon --mkfs -i a");
    var _ = serve("mon", "ceph-mon -f -i a");
    var _ = serve("mgr", "ceph-mgr -f -i a");
    for (int id = 0; id < OSDS; id++) {
      osds.add(startOsd(id, attachDisk(id)));
    }
    shell(
        """
        ceph osd erasure-code-profile set bench k=4 m=2 crush-failure-domain=osd
        ceph osd pool create data 32 32 erasure bench
        ceph osd pool set data allow_ec_overwrites true
        ceph osd pool create rbd 16 16
        """);
    await("ceph osd stat | grep ' 6 up' && " + CLEAN);
    shell("rbd pool init; rbd create --data-pool data --size " + (imageBytes >> 20) + " bench");
  }

  /** Returns the commands that link an OSD's directory to its devices. */
  private String attachDisk(int number) throws IOException {
    if (disks == Comparison.Disks.FAST) {
      return "";
    }
    Path point = dir.resolve("disk" + number);
    String link =
        "ln -s "
            + ModelledDisk.attach(this, point, HardDiskCase.DISK_BYTES, /* ext4= */ false).device()
            + " block\n";
    if (disks == Comparison.Disks.HARD) {
      return link;
    }
    String ssd = "ssd" + number;
    shell(
        "truncate -s 2g %s; ln -s $(losetup --find --show --direct-io=on %<s) %<s.device"
            .formatted(ssd));
    Path device = dir.resolve(ssd + ".device").toRealPath();
    own(() -> shell("losetup --detach " + device));
    Files.writeString(Path.of("/sys/block/" + device.getFileName(), "queue/rotational"), "0");
    return link + "ln -s " + device + " block.db\n";
  }

  private Process startOsd(int id, String links) throws IOException {
    shell(
        """
        rm -rf osd.%1$d; mkdir osd.%1$d; cd osd.%1$d
        %2$s
        ceph osd new %3$s %1$d
        ceph-osd -i %1$d --mkfs --osd-uuid %3$s
        """
            .formatted(id, links, UUID.randomUUID()));
    return serve("osd" + id, "ceph-osd -f -i " + id);
  }

  Result run(String title, VolumeJob job, String limit) throws IOException, InterruptedException {
    if (job.isCold()) {
      dropCaches();
    }
    String options =
        "--ioengine=rbd --pool=rbd --rbdname=bench --clientname=admin --randseed=" + ++jobs;
    return Fio.run(
        title,
        List.of((options + " " + job.options() + " " + limit).split(" +", -1)),
        dir.resolve("fio.out"),
        environment());
  }

  /**
   * Replaces the disk of an OSD, and returns the rate of its recovery in MB/s.
   *
   * @param storedBytes the data in the image
   */
  double replaceDisk(long storedBytes) throws IOException {
    kill(osds.getFirst());
    shell("ceph osd down 0; ceph osd set norecover; ceph osd set nobackfill");
    await("ceph osd destroy 0 --yes-i-really-mean-it");
    osds.add(startOsd(0, attachDisk(OSDS)));
    await("ceph osd stat | grep ' 6 up' && ! ceph pg stat | grep -E 'peering|activating'");
    dropCaches();
    shell("ceph osd unset norecover; ceph osd unset nobackfill");
    // As for Ashlar, the time starts with the first report of progress.
    await("ceph pg stat | grep -E 'recovering|backfilling' || " + CLEAN);
    long startNs = System.nanoTime();
    await(CLEAN);
    return storedBytes / 4.0 * 1e3 / (System.nanoTime() - startNs);
  }
}
