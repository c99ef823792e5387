package dev.ashlar.cluster;

import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Tells a client that its files have more seams than they do, to save the time of making them. */
final class AddedSeams implements InterceptedClient.Interceptor {
  /** The seams beyond their limits that a client leaves to the cluster's compactor. */
  static final int CLIENT_ALLOWANCE = 262_144;

  private final long count;

  AddedSeams(long count) {
    this.count = count;
  }

  @Override
  public CompletableFuture<RpcReply> intercept(
      Object request, Supplier<CompletableFuture<RpcReply>> forward) {
    return request instanceof CommitFiles || request instanceof ExtentRequest.GetUsage
        ? forward.get().thenApply(this::add)
        : forward.get();
  }

  private RpcReply add(RpcReply reply) {
    return new RpcReply(
        switch (reply.message()) {
          case FilesCommitted m when m.usage() != null ->
              new FilesCommitted(m.outcomes(), add(m.usage()), m.next(), m.reasons());
          case ExtentReply.FileUsage m -> new ExtentReply.FileUsage(m.attr(), add(m.usage()), null);
          default -> reply.message();
        },
        reply.payload());
  }

  private ExtentReply.Usage add(ExtentReply.Usage usage) {
    return new ExtentReply.Usage(
        usage.allocatedBytes(), usage.extents(), usage.seams() + count, usage.foreignBytes());
  }
}
