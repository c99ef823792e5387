package dev.ashlar.erasure;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import jdk.incubator.vector.ByteVector;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Encoding starts on the scalar kernel, and switches only to one that proved correct and fast. */
@Tag("extended")
class WarmUpTest {
  private static final Product PRODUCT =
      new Product(Matrix.of(2, 4, (t, s) -> 29 + 47 * s + t), false);

  /** Counts calls and computes nothing. */
  private static final class CountingKernel implements Kernel {
    int calls;

    @Override
    public String name() {
      return "counting";
    }

    @Override
    public Transform compile(Product product) {
      return (_, _, _) -> calls++;
    }
  }

  private final CountingKernel vector = new CountingKernel();
  private final List<Runnable> background = new ArrayList<>();

  private ErasureCode code(boolean accepted) {
    return ErasureCode.reedSolomon(
        2, 1, new TieredKernel(vector, background::add, (_, _) -> accepted));
  }

  private static MemorySegment[] heap(int count, int length) {
    MemorySegment[] shards = new MemorySegment[count];
    for (int i = 0; i < count; i++) {
      shards[i] = MemorySegment.ofArray(new byte[length]);
    }
    return shards;
  }

  @Test
  void switchesToTheVectorKernelOnceItIsCompiled() {
    ErasureCode code = code(true);
    code.warmUp();
    code.encode(heap(2, 100), heap(1, 100), 100);
    assertEquals(0, vector.calls);
    assertFalse(code.isWarm());
    background.forEach(Runnable::run);
    assertTrue(code.isWarm());
    code.encode(heap(2, 100), heap(1, 100), 100);
    assertEquals(1, vector.calls);
  }

  @Test
  void rejectedKernelIsNeitherUsedNorTriedAgain() {
    ErasureCode code = code(false);
    code.warmUp();
    background.removeFirst().run();
    code.warmUp();
    code.encode(heap(2, 100), heap(1, 100), 100);
    assertEquals(0, vector.calls);
    assertEquals(List.of(), background);
  }

  @Test
  void compilesOnlyAfterTheByteThresholdOrOnWarmUp() {
    ErasureCode code = code(true);
    int length = 1 << 20;
    MemorySegment[] data = heap(2, length);
    MemorySegment[] parity = heap(1, length);
    code.reconstruct(heap(3, 100), new boolean[] {false, true, true}, new int[] {0}, 100);
    for (long done = 0; done < TieredKernel.WARM_AFTER_BYTES; done += 2L * length) {
      assertEquals(0, background.size());
      code.encode(data, parity, length);
    }
    assertEquals(1, background.size());
    code.warmUp();
    assertEquals(2, background.size(), "the loss pattern is compiled too");
  }

  @Test
  void aTransformThatComputesWrongBytesIsRejected() {
    assertFalse(SpeedTest.accepts(PRODUCT, vector.compile(PRODUCT), SpeedTest.LIMIT_NANOS));
  }

  @Test
  void aTransformThatStaysSlowIsRejected() {
    Transform correct = ArrayKernel.INSTANCE.compile(PRODUCT);
    Transform slow =
        (sources, targets, length) -> {
          for (int i = 0; i < length / 16; i++) {
            correct.apply(sources, targets, length);
          }
        };
    assertFalse(SpeedTest.accepts(PRODUCT, slow, 50_000_000));
  }

  @Test
  void anUnknownKernelIsRefused() {
    String message =
        String.valueOf(
            assertThrows(IllegalArgumentException.class, () -> Kernels.forced("gpu")).getMessage());
    assertTrue(message.contains("'gpu'"), message);
  }

  @Test
  void theBestKernelOfTheMachineIsPreferred() throws IOException {
    assumeTrue(System.getProperty(Kernels.PROPERTY) == null);
    Path processor = Path.of("/proc/cpuinfo");
    assumeTrue(Files.isReadable(processor));
    boolean vbmi =
        Files.readString(processor, StandardCharsets.ISO_8859_1).contains(" avx512vbmi ");
    String preferred = Kernels.preferred().name(); // loads the Vector API
    String expected =
        vbmi ? "auto(six-bit)" : "auto(vector" + ByteVector.SPECIES_PREFERRED.vectorBitSize() + ")";
    assertEquals(expected, preferred);
  }

  @Test
  void planCacheIsBounded() {
    PlanCache cache = new PlanCache();
    Matrix generator = Matrix.reedSolomon(1, 0);
    for (int i = 0; i < 2 * PlanCache.CAPACITY; i++) {
      BitSet zeros = BitSet.valueOf(new long[] {i});
      cache.get(
          new Pattern(new BitSet(), zeros, new BitSet(), false),
          ignored ->
              Plan.solve(
                  generator,
                  new Pattern(new BitSet(), new BitSet(), new BitSet(), false),
                  ArrayKernel.INSTANCE));
    }
    assertEquals(PlanCache.CAPACITY, cache.all().size());
  }

  @Test
  void bytesAreTheSameBeforeAndAfterARealWarmUp() {
    Kernel kernel =
        new TieredKernel(
            Kernels.vectorKernels().getLast(),
            Runnable::run,
            (product, transform) -> {
              var _ =
                  SpeedTest.accepts(product, transform, 5_000_000_000L); // depends on the machine
              return true;
            });
    ErasureCode code = ErasureCode.reedSolomon(2, 1, kernel);
    MemorySegment[] data = heap(2, 4096);
    MemorySegment[] parity = heap(1, 4096);
    data[0].fill((byte) 1);
    data[1].fill((byte) 3);
    encodeAndCheck(code, data, parity);
    code.warmUp();
    assertTrue(code.isWarm());
    parity[0].fill((byte) 0);
    encodeAndCheck(code, data, parity);
  }

  private static void encodeAndCheck(
      ErasureCode code, MemorySegment[] data, MemorySegment[] parity) {
    code.encode(data, parity, 4096);
    // Row (2,1) is 03 02: 3*1 ^ 2*3 = 5.
    for (byte b : Shards.bytes(parity[0])) {
      assertEquals(5, b);
    }
  }
}
