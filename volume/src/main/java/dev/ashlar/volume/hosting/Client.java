package dev.ashlar.volume.hosting;

/**
 * The other end of a connection to a gateway.
 *
 * @param name its credentials and its source. Connections with the same name are one writer. It is
 *     empty for a mapping
 * @param address describes the connection for operators
 */
public record Client(String name, String address) {
  /** The client once it has proved to have the credentials of this name. */
  public Client authenticatedAs(String credentials) {
    return new Client(credentials + "@" + name, credentials + " at " + address);
  }
}
