package dev.ashlar.client.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PreviousRequest;
import dev.ashlar.protocol.message.TreeReply;
import org.jspecify.annotations.Nullable;

/** Adapts requests to a master that runs 0.7.0. */
public final class PreviousMasters {
  private PreviousMasters() {}

  /** The form of a request that every master understands if the cluster has at least this level. */
  public static Message form(MasterRequest request, int knownLevel) {
    return knownLevel == FeatureLevel.LATEST ? request : PreviousRequest.of(request);
  }

  /** Returns null if the leader runs 0.7.0, which cannot tell which snapshot has a slot. */
  public static TreeReply.@Nullable Slot slotOrNull(
      Calls.Call<TreeReply.@Nullable Slot, AshlarException> query) throws AshlarException {
    return Calls.orNull(query, ErrorCode.UNSUPPORTED_VERSION);
  }
}
