package dev.ashlar.s3.cli;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.s3.wire.S3Names;
import java.io.IOException;
import java.util.List;

/** {@code ashlar s3 bucket}: creates and lists buckets without a gateway or an S3 client. */
final class S3Buckets {
  private record Listed(String name, String path) {}

  private S3Buckets() {}

  static void create(Invocation in) throws UsageException, IOException {
    String name = in.operands().getFirst();
    if (!S3Names.isNewBucket(name)) {
      throw new UsageException("'" + name + "' is not a valid bucket name: " + S3Names.BUCKET_RULE);
    }
    String root = RootOption.read(in);
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      var _ = fs.objects(root).createBucket(fs.mkdirs(root, 0755).inode(), name);
      in.terminal()
          .out()
          .println("Created the bucket " + name + " in " + in.terminal().printable(root) + ".");
    }
  }

  static void list(Invocation in) throws UsageException, IOException {
    String root = RootOption.read(in);
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      List<Listed> buckets =
          Calls.orElse(
              () ->
                  fs.stream(fs.resolve(root).attr().inode())
                      .filter(entry -> entry.attr().isDirectory() && S3Names.isBucket(entry.name()))
                      .map(entry ->
                          new Listed(entry.name(), Paths.normalize(root + "/" + entry.name())))
                      .toList(),
              List.of(),
              ErrorCode.NOT_FOUND);
      JsonOutput.printTable(
          in,
          buckets,
          bucket -> bucket,
          List.of("BUCKET", "DIRECTORY"),
          bucket ->
              List.of(
                  in.terminal().printable(bucket.name()), in.terminal().printable(bucket.path())));
    }
  }
}
