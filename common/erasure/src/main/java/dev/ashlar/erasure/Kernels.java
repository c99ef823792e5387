package dev.ashlar.erasure;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import jdk.incubator.vector.ByteVector;
import org.jspecify.annotations.Nullable;

/** Detects the kernels that this JVM and CPU support, and selects one. */
final class Kernels {
  /**
   * Forces a kernel: {@code scalar}, {@code six-bit}, {@code vector512}, {@code vector256} or
   * {@code vector128}. Default {@code auto}.
   */
  static final String PROPERTY = "ashlar.erasure.kernel";

  private Kernels() {}

  /**
   * The kernel that codes use.
   *
   * @throws IllegalArgumentException if {@value #PROPERTY} names an unavailable kernel
   */
  static Kernel preferred() {
    String forced = System.getProperty(PROPERTY, "auto");
    return forced.equals("auto") ? Automatic.KERNEL : forced(forced);
  }

  /** The kernel called {@code name}, used at once. */
  static Kernel forced(String name) {
    if (name.equals(ArrayKernel.INSTANCE.name())) {
      return ArrayKernel.INSTANCE;
    }
    List<String> names = new ArrayList<>(List.of("auto", ArrayKernel.INSTANCE.name()));
    for (Kernel kernel : vectorKernels()) {
      if (kernel.name().equalsIgnoreCase(name)) {
        return kernel;
      }
      names.add(kernel.name());
    }
    throw new IllegalArgumentException(
        "The erasure kernel '"
            + name
            + "' is not available: use one of "
            + names
            + ". Vector kernels need --add-modules="
            + VectorModule.NAME);
  }

  /** The vector kernels for this CPU, the fastest last. */
  static List<Kernel> vectorKernels() {
    List<Kernel> kernels = new ArrayList<>();
    if (VectorModule.load()) {
      for (int bits = 128; bits <= Math.min(512, Longest.VECTOR_BITS); bits *= 2) {
        kernels.add(new HornerKernel(bits));
      }
      if (Longest.VECTOR_BITS >= SixBitKernel.BITS && hasVbmi()) {
        kernels.add(new SixBitKernel());
      }
    }
    return kernels;
  }

  private static boolean hasVbmi() {
    try (BufferedReader info =
        Files.newBufferedReader(Path.of("/proc/cpuinfo"), StandardCharsets.ISO_8859_1)) {
      return info.lines().anyMatch(line -> line.contains("avx512vbmi"));
    } catch (IOException | UncheckedIOException e) {
      return false;
    }
  }

  /** In a class of its own, since the Vector API may be unavailable. */
  private static final class Longest {
    static final int VECTOR_BITS = ByteVector.SPECIES_PREFERRED.vectorBitSize();
  }

  /** The fastest vector kernel. Its first use loads the Vector API. */
  private static final class Fastest implements Kernel {
    private @Nullable Kernel kernel;

    private synchronized Kernel get() {
      if (kernel == null) {
        List<Kernel> kernels = vectorKernels();
        if (kernels.isEmpty()) {
          throw new IllegalStateException(
              "This Java runtime has no usable module " + VectorModule.NAME);
        }
        kernel = kernels.getLast();
      }
      return kernel;
    }

    @Override
    public String name() {
      return get().name();
    }

    @Override
    public Transform compile(Product product) {
      return get().compile(product);
    }
  }

  /** One for the process, so that all codes share a warm-up thread. */
  private static final class Automatic {
    static final Kernel KERNEL = choose();

    private static Kernel choose() {
      if (!VectorModule.isPermitted()) {
        return ArrayKernel.INSTANCE;
      }
      // A product that finds the queue full stays on the array kernel.
      Executor background =
          new ThreadPoolExecutor(
              0,
              1,
              1,
              TimeUnit.SECONDS,
              new ArrayBlockingQueue<>(PlanCache.CAPACITY),
              Thread.ofPlatform().name("erasure-warm-up").daemon().factory(),
              new ThreadPoolExecutor.DiscardPolicy());
      return new TieredKernel(
          new Fastest(),
          background,
          (product, vector) -> SpeedTest.accepts(product, vector, SpeedTest.LIMIT_NANOS));
    }
  }
}
