package dev.ashlar.erasure;

import java.lang.foreign.MemorySegment;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;

/**
 * Starts each product on the array kernel, and moves it to a vector kernel once it has done enough
 * work to pay for the compilation.
 *
 * @param background runs the compilations
 * @param check warms a vector transform up and decides whether to use it
 */
record TieredKernel(Kernel vector, Executor background, BiPredicate<Product, Transform> check)
    implements Kernel {
  /**
   * Compiling a product takes about as much CPU time as it saves on 2 GiB of input. A process that
   * runs for long should pay that early.
   */
  static final long WARM_AFTER_BYTES = Long.getLong("ashlar.codec.warmAfterMib", 2048) << 20;

  @Override
  public String name() {
    return "auto(" + vector.name() + ")";
  }

  @Override
  public Transform compile(Product product) {
    return product.isCopy() ? new CopyTransform() : new TieredTransform(product);
  }

  private final class TieredTransform implements Transform {
    private final Product product;
    private final Transform initial;
    private final AtomicLong bytesRead = new AtomicLong();
    private final AtomicBoolean requested = new AtomicBoolean();
    private volatile Transform current;

    TieredTransform(Product product) {
      this.product = product;
      this.initial = ArrayKernel.INSTANCE.compile(product);
      this.current = initial;
    }

    @Override
    public void apply(MemorySegment[] sources, MemorySegment[] targets, long length) {
      if (!requested.get() && bytesRead.addAndGet(length * sources.length) >= WARM_AFTER_BYTES) {
        warm();
      }
      current.apply(sources, targets, length);
    }

    @Override
    public void warm() {
      if (requested.compareAndSet(false, true)) {
        background.execute(this::promote);
      }
    }

    @Override
    public boolean isWarm() {
      return current != initial;
    }

    private void promote() {
      try {
        Transform candidate = vector.compile(product);
        if (check.test(product, candidate)) {
          current = candidate;
        }
      } catch (RuntimeException | LinkageError e) {
        System.getLogger(TieredKernel.class.getName())
            .log(System.Logger.Level.WARNING, "Erasure coding stays on its slower loops", e);
      }
    }
  }
}
