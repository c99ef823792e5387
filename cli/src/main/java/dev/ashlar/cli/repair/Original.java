package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.DamagedFile;
import dev.ashlar.cli.fsck.GoodCopy;
import dev.ashlar.cli.fsck.VolumeLoss;
import dev.ashlar.cli.fsck.VolumeLossLocator;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.message.ExtentReply;
import java.io.IOException;
import java.util.List;

/**
 * The readable rest of a damaged file or volume. {@code ashlar repair} compares a good copy with
 * it, to find out whether the copy has the same content.
 */
public interface Original {
  /** Returns false if a stored digest shows that the copy has other content. */
  default boolean admits(GoodCopy copy) throws IOException {
    return true;
  }

  boolean isSameVersion(GoodCopy copy) throws IOException;

  static Original ofFile(AshlarFileSystem fs, DamagedFile file) {
    return new Original() {
      @Override
      public boolean admits(GoodCopy copy) throws IOException {
        return ObjectDigest.matches(fs, file, copy);
      }

      @Override
      public boolean isSameVersion(GoodCopy copy) throws IOException {
        try (GoodCopy damaged = SiteCopies.of(fs.reader(file.inode()))) {
          return Versions.areSame(damaged, copy, file.lost());
        }
      }
    };
  }

  static Original ofVolume(AshlarFileSystem fs, VolumeLossLocator locator, VolumeLoss loss) {
    List<ExtentReply.Range> lost =
        loss.lost().stream().map(r -> new ExtentReply.Range(r.offset(), r.length())).toList();
    String name = loss.name();
    return copy -> {
      try (GoodCopy damaged = locator.open(fs, name)) {
        return Versions.areSame(damaged, copy, lost);
      }
    };
  }
}
