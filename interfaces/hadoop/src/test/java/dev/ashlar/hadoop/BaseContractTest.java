package dev.ashlar.hadoop;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileSystemContractBaseTest;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

/** Runs Hadoop's basic FileSystem contract tests. */
@Tag("extended")
class BaseContractTest extends FileSystemContractBaseTest {
  @BeforeEach
  void connect() throws IOException {
    fs = FileSystem.newInstance(Contract.ROOT, new Configuration());
  }
}
