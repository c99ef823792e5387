package dev.ashlar.bench;

import org.jspecify.annotations.NullMarked;

/** The fio jobs that run on modelled hardware, in the order of the benchmark. */
@NullMarked
enum VolumeJob {
  WRITE("write 1 MiB, depth 8", 1024, "--rw=write --iodepth=8"),
  READ("cold read 1 MiB, depth 8", 1024, "--rw=read --iodepth=8"),
  RANDOM_READ("cold read 4 KiB, depth 16", 4, "--rw=randread --iodepth=16"),
  FLUSHED_SMALL_WRITE("flushed write 4 KiB", 4, "--rw=randwrite --fsync=1"),
  FLUSHED_LARGE_WRITE("flushed write 1 MiB", 1024, "--rw=write --fsync=1"),
  MIX("70/30 mix 8 KiB, depth 16", 8, "--rw=randrw --rwmixread=70 --iodepth=16 --fsync=8"),
  RANDOM_WRITE("random write 4 KiB, depth 16", 4, "--rw=randwrite --iodepth=16"),
  AGED_READ("cold read 1 MiB, depth 8, aged", 1024, "--rw=read --iodepth=8");

  private final String title;
  private final int blockKib;
  private final String options;

  VolumeJob(String title, int blockKib, String options) {
    this.title = title;
    this.blockKib = blockKib;
    this.options = options;
  }

  String title() {
    return title;
  }

  int blockBytes() {
    return blockKib << 10;
  }

  /** Whether the job starts without its data in the page cache. */
  boolean isCold() {
    return this == READ || this == RANDOM_READ || this == AGED_READ;
  }

  String options() {
    return options + " --bs=" + blockBytes();
  }
}
