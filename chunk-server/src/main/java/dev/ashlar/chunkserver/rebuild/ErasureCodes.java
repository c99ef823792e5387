package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.erasure.ErasureCode;
import dev.ashlar.protocol.Policy;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;

/**
 * A process-wide cache with one erasure code per shape, because a code caches its decoding plans.
 * There are few policies, so the cache stays small.
 */
public final class ErasureCodes {
  private record Shape(Policy.Kind kind, int k, int m) {}

  private static final ConcurrentMap<Shape, ErasureCode> CODES = new ConcurrentHashMap<>();

  private ErasureCodes() {}

  public static ErasureCode of(Policy policy) {
    return CODES.computeIfAbsent(
        new Shape(policy.kind(), policy.k(), policy.m()),
        s ->
            switch (s.kind()) {
              case RS -> ErasureCode.reedSolomon(s.k(), s.m());
              case XOR -> ErasureCode.xor(s.k());
              case MIRROR -> ErasureCode.mirror(s.k() + s.m());
            });
  }
}
