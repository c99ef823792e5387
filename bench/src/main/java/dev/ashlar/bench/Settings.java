package dev.ashlar.bench;

import java.nio.file.Path;

/**
 * What is measured, and on what.
 *
 * @param program bin/ashlar
 * @param dir where the cluster lives; it must not exist
 * @param bytes size of the large file
 * @param files number of small files
 * @param threads of the parallel cases
 * @param repeat runs of the large cases; every run is shown
 * @param seconds duration of each timed volume workload
 * @param scatteredWrites number of writes to the thin volume
 * @param treeFiles number of files that find visits on a mount
 */
record Settings(
    String program,
    Path dir,
    int masters,
    int servers,
    String policy,
    int port,
    long bytes,
    int files,
    int threads,
    int repeat,
    int seconds,
    int scatteredWrites,
    int treeFiles) {
  /** A cluster without a workload. */
  static Settings ofCluster(
      String program, Path dir, int masters, int servers, String policy, int port) {
    return new Settings(program, dir, masters, servers, policy, port, 0, 0, 0, 0, 0, 0, 0);
  }
}
