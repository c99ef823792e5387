package dev.ashlar.erasure;

import java.util.ArrayList;
import java.util.List;

/** The kernels that run on this machine, each forced, without waiting for warm-up. */
final class TestKernels {
  private TestKernels() {}

  static List<Kernel> all() {
    List<Kernel> all = new ArrayList<>();
    all.add(ArrayKernel.INSTANCE);
    all.addAll(Kernels.vectorKernels());
    if (!(all.getLast() instanceof SixBitKernel)) {
      all.add(new SixBitKernel()); // the Vector API emulates 512 bits
    }
    return all;
  }
}
