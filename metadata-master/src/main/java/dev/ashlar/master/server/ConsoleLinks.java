package dev.ashlar.master.server;

import dev.ashlar.protocol.rpc.RpcRequest;
import org.jspecify.annotations.NullMarked;

/** Supplies the URL of this master's web console to {@code ashlar console}. */
@NullMarked
@FunctionalInterface
public interface ConsoleLinks {
  /** Returns the console's URL; with {@code login}, one that logs in the sender of the request. */
  String url(RpcRequest request, boolean login);
}
