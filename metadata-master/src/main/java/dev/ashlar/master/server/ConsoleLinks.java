package dev.ashlar.master.server;

import dev.ashlar.protocol.rpc.RpcRequest;

/** Supplies the URL of this master's web console to {@code ashlar console}. */
@FunctionalInterface
public interface ConsoleLinks {
  /** Returns the console's URL; with {@code login}, one that logs in the sender of the request. */
  String url(RpcRequest request, boolean login);
}
