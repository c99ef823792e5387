package dev.ashlar.hadoop;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSMainOperationsBaseTest;
import org.apache.hadoop.fs.FileSystem;
import org.junit.jupiter.api.Tag;

/** Runs Hadoop's suite for the main FileSystem operations. */
@Tag("extended")
class MainOperationsTest extends FSMainOperationsBaseTest {
  MainOperationsTest() {
    super("/main");
  }

  @Override
  protected FileSystem createFileSystem() throws IOException {
    return FileSystem.newInstance(Contract.ROOT, new Configuration());
  }

  // Overriding these two without the Test annotation skips them. An insecure cluster checks no
  // permissions.
  @Override
  public void testListStatusThrowsExceptionForUnreadableDir() {}

  @Override
  public void testGlobStatusThrowsExceptionForUnreadableDir() {}
}
