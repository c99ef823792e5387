package dev.ashlar.hadoop;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileSystemContractBaseTest;
import org.junit.jupiter.api.BeforeEach;

/** Runs Hadoop's basic FileSystem contract tests. */
class BaseContractTest extends FileSystemContractBaseTest {
  @BeforeEach
  void connect() throws IOException {
    fs = FileSystem.newInstance(Contract.ROOT, new Configuration());
  }
}
