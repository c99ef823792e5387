package dev.ashlar.hadoop;

import dev.ashlar.testing.ProcessCluster;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.contract.AbstractFSContract;

/** Binds Hadoop's test suites to one cluster, which lasts as long as this JVM. */
final class Contract extends AbstractFSContract {
  static final ProcessCluster CLUSTER = start();
  static final URI ROOT = URI.create("ashlar://" + CLUSTER.address() + "/");

  Contract(Configuration conf) {
    super(conf);
    addConfResource("contract/ashlar.xml");
  }

  private static ProcessCluster start() {
    try {
      File dir = Files.createTempDirectory("ashlar-hadoop").toFile();
      ProcessCluster cluster = new ProcessCluster(dir.toPath());
      Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(cluster, dir)));
      return cluster;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void stop(ProcessCluster cluster, File dir) {
    try {
      cluster.close();
      FileUtil.fullyDelete(dir);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public FileSystem getTestFileSystem() throws IOException {
    return FileSystem.get(ROOT, getConf());
  }

  @Override
  public String getScheme() {
    return HadoopFileSystem.SCHEME;
  }

  @Override
  public Path getTestPath() {
    return new Path("/test");
  }
}
