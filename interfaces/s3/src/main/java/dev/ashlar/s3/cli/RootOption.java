package dev.ashlar.s3.cli;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.s3.S3Gateway;
import java.util.List;
import org.apache.commons.cli.Option;

/** {@code --root}, the directory of the buckets. */
final class RootOption {
  private RootOption() {}

  static Option option() {
    return CommandOptions.value(
        "root", "DIR", "the directory of the buckets; default " + S3Gateway.DEFAULT_ROOT);
  }

  static String read(Invocation in) throws UsageException {
    String root = in.text("root", S3Gateway.DEFAULT_ROOT);
    if (!root.startsWith("/") || List.of(root.split("/", -1)).contains("..")) {
      throw new UsageException(
          "--root takes an absolute path in the cluster without '..', such as "
              + S3Gateway.DEFAULT_ROOT);
    }
    return root;
  }
}
