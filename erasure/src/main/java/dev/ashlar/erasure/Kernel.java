package dev.ashlar.erasure;

/** Turns coefficients into code that runs. Thread-safe. */
interface Kernel {
  /** The name by which {@code -Dashlar.erasure.kernel} forces it. */
  String name();

  /** A transform for {@code product}. It is correct at once, but slow until C2 has compiled it. */
  Transform compile(Product product);
}
