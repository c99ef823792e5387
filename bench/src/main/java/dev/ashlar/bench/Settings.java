package dev.ashlar.bench;

import java.nio.file.Path;

/**
 * The parameters of a benchmark run.
 *
 * @param program the path of bin/ashlar
 * @param dir the cluster's directory; it must not exist
 * @param bytes size of the large file
 * @param files number of small files
 * @param threads number of threads in the parallel cases
 * @param repeat runs of the large cases; every run is reported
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
  Settings withCluster(int masterCount, int serverCount) {
    return new Settings(
        program,
        dir,
        masterCount,
        serverCount,
        policy,
        port,
        bytes,
        files,
        threads,
        repeat,
        seconds,
        scatteredWrites,
        treeFiles);
  }

  Settings withLoad(long largeBytes, int fileCount, int threadCount, int runs) {
    return new Settings(
        program,
        dir,
        masters,
        servers,
        policy,
        port,
        largeBytes,
        fileCount,
        threadCount,
        runs,
        seconds,
        scatteredWrites,
        treeFiles);
  }

  /** A cluster without a workload. */
  static Settings ofCluster(
      String program, Path dir, int masters, int servers, String policy, int port) {
    return new Settings(program, dir, masters, servers, policy, port, 0, 0, 0, 0, 0, 0, 0);
  }
}
