package dev.ashlar.volume.lease;

import dev.ashlar.volume.catalog.Catalog;

/**
 * A process that attaches and writes volumes.
 *
 * @param process describes it to others
 * @param endpoint the socket of a gateway
 */
public record Holder(Catalog catalog, String process, GatewayEndpoint endpoint) {
  public Holder(Catalog catalog, String process) {
    this(catalog, process, GatewayEndpoint.NONE);
  }
}
