package dev.ashlar.cli;

import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.security.Credentials;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;

/** Declares the options with which a command selects its cluster and its credentials. */
public final class ClusterOptions {
  public static final String CLUSTER = "cluster";
  public static final String CLUSTER_VARIABLE = "ASHLAR_CLUSTER";
  public static final String LOCAL_CLUSTER = "127.0.0.1:" + ClientConfig.DEFAULT_PORT;
  public static final String CREDENTIALS = "credentials";

  private ClusterOptions() {}

  /** Returns the options of every command that connects to a cluster. */
  public static Options all() {
    return new Options()
        .addOption(
            CommandOptions.value(
                CLUSTER,
                "HOST:PORT,...",
                "master addresses (default: $"
                    + CLUSTER_VARIABLE
                    + ", client.conf or "
                    + LOCAL_CLUSTER
                    + ")"))
        .addOption(credentials());
  }

  public static Option credentials() {
    return CommandOptions.value(
        CREDENTIALS,
        "DIR",
        "TLS credentials for a secure cluster (default: $" + Credentials.VARIABLE + ")");
  }
}
