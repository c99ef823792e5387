package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/**
 * Runs awscli, rclone and restic against the gateway of {@code up --s3}, and against two gateways
 * while one is killed.
 */
@Tag("slow")
class S3ToolsTest {
  @TempDir Path dir;

  private final byte[] large = new byte[20 << 20];

  @BeforeEach
  void writeTree() throws IOException {
    VolumeRig.require(
        "awscli, rclone and restic", "command -v aws && command -v rclone && command -v restic");
    new Random(1).nextBytes(large); // restic must not be able to compress it
    Path tree = Files.createDirectories(dir.resolve("in/a")).getParent();
    Files.write(tree.resolve("a/large"), large);
    Files.writeString(tree.resolve("a-b <&> +%é"), "text");
    Files.writeString(tree.resolve("empty"), "");
  }

  private void run(LocalCluster cluster, String script) {
    run(cluster, "", script);
  }

  /**
   * Runs a script against the gateway at this URL, or against the cluster's own if the URL is
   * empty.
   */
  private void run(LocalCluster cluster, String url, String script) {
    String setup =
        """
        cd "$1"; unset AWS_CA_BUNDLE AWS_PROFILE; . "$2/s3.env"; AWS_ENDPOINT_URL=${3:-$AWS_ENDPOINT_URL}
        export HOME=$1 AWS_EC2_METADATA_DISABLED=true RESTIC_PASSWORD=secret RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/backup
        export RCLONE_S3_PROVIDER=Other RCLONE_S3_ENDPOINT=$AWS_ENDPOINT_URL
        export RCLONE_S3_ACCESS_KEY_ID=$AWS_ACCESS_KEY_ID RCLONE_S3_SECRET_ACCESS_KEY=$AWS_SECRET_ACCESS_KEY
        s3() { aws --endpoint-url "$AWS_ENDPOINT_URL" s3 "$@"; }
        """;
    Shell.run(
            Duration.ofMinutes(3),
            List.of(
                "bash",
                "-ec",
                setup + script,
                "bash",
                dir.toString(),
                cluster.dir().toString(),
                url))
        .mustSucceed();
  }

  @Test
  void toolsRestoreTheirData() throws IOException {
    try (LocalCluster cluster = LocalCluster.startOneProcess(3, "rs-2-1", "--s3")) {
      run(
          cluster,
          """
          s3 mb s3://files; s3 sync in s3://files/aws; s3 sync s3://files/aws s3://files/copy
          rclone --s3-upload-cutoff 6M sync in :s3:files/rclone
          restic init; restic backup in
          """);
      cluster.kill("s3");
      cluster.up();
      run(
          cluster,
          """
          s3 sync s3://files/copy aws; diff -r in aws
          rclone check in :s3:files/rclone; rclone sync :s3:files/rclone rclone; diff -r in rclone
          restic check --read-data; restic restore latest --target restic; diff -r in restic/in
          s3 rb --force s3://files
          """);
    }
  }

  @Test
  void transfersSurviveTheDeathOfOneOfTwoGateways() throws IOException {
    try (LocalCluster cluster = LocalCluster.startOneProcess(3, "rs-2-1", "--s3");
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()));
        GatewayPair pair = new GatewayPair(cluster);
        S3Client sdk =
            S3GatewayTest.connect(
                pair.address(), fs.accessKeys().create("sdk", List.of(), false))) {
      for (String script :
          List.of(
              "s3 mb s3://files; s3 sync in s3://files/aws",
              "s3 sync s3://files/aws aws; diff -r in aws",
              "rclone --s3-upload-cutoff 6M sync in :s3:files/rclone",
              "rclone sync :s3:files/rclone rclone; diff -r in rclone",
              "restic init; restic backup in",
              "restic restore latest --target restic; diff -r in restic/in; restic check --read-data")) {
        pair.killOneDuring(() -> run(cluster, "http://" + pair.address(), script));
      }
      pair.killOneDuring(
          () -> sdk.putObject(b -> b.bucket("files").key("sdk"), RequestBody.fromBytes(large)));
      assertArrayEquals(
          large, sdk.getObjectAsBytes(b -> b.bucket("files").key("sdk")).asByteArray());
    }
  }
}
