package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.log.BlockRow;
import java.io.IOException;

/** Receives the rows of a scan. Returns false to end the scan. */
@FunctionalInterface
public interface RowVisitor {
  boolean visit(BlockRow row) throws IOException;
}
