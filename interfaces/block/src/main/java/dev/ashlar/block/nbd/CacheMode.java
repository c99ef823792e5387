package dev.ashlar.block.nbd;

/** When a gateway answers a request that changes a volume. */
public enum CacheMode {
  /** Once the change is durable. */
  WRITETHROUGH,

  /** From memory. A client that reconnects after a crash loses unflushed writes unnoticed. */
  WRITEBACK
}
