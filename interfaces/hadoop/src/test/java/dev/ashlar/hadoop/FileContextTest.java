package dev.ashlar.hadoop;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileContext;
import org.apache.hadoop.fs.FileContextMainOperationsBaseTest;
import org.apache.hadoop.fs.FileContextTestHelper;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

/** Runs Hadoop's FileContext test suite. */
@Tag("extended")
class FileContextTest extends FileContextMainOperationsBaseTest {
  @Override
  @BeforeEach
  public void setUp() throws Exception {
    fc = FileContext.getFileContext(Contract.ROOT, new Configuration());
    super.setUp();
  }

  @Override
  protected FileContextTestHelper createFileContextHelper() {
    return new FileContextTestHelper("/context");
  }

  @Override
  protected boolean listCorruptedBlocksSupported() {
    return false;
  }
}
