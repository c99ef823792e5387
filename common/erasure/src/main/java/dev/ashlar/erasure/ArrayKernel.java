package dev.ashlar.erasure;

/**
 * Plain array loops that the C2 JIT compiler vectorizes. They handle any matrix and compile within
 * tens of milliseconds, so {@link TieredKernel} uses them until a vector kernel is ready.
 */
final class ArrayKernel implements Kernel {
  static final Kernel INSTANCE = new ArrayKernel();

  @Override
  public String name() {
    return "scalar";
  }

  @Override
  public Transform compile(Product product) {
    return product.isCopy() ? new CopyTransform() : new ArrayTransform(product);
  }
}
