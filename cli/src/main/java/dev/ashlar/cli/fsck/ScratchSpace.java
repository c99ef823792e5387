package dev.ashlar.cli.fsck;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Working memory of any size, addressed in 64-bit words. The most recently used pages stay on the
 * heap; the others go to a temporary file, which is created on demand and unlinked at once.
 *
 * <p>Thread-safe. After an I/O error every access throws {@link UncheckedIOException}.
 */
final class ScratchSpace implements AutoCloseable {
  private static final int PAGE_WORDS = 512;
  private static final int PAGE_BYTES = PAGE_WORDS * Long.BYTES;
  private static final int DEFAULT_PAGES = (16 << 20) / PAGE_BYTES;

  private static final class Page {
    final ByteBuffer bytes = ByteBuffer.allocate(PAGE_BYTES);
    boolean dirty;
  }

  private final Path directory;
  private final int maxPages;
  private final SequencedMap<Long, Page> cache = new LinkedHashMap<>(16, 0.75f, true);
  private @Nullable FileChannel file;
  private @Nullable IOException failure;
  private long end = 1;
  private long lastNumber = -1;
  private @Nullable Page lastPage;

  ScratchSpace() {
    this(defaultDirectory(), DEFAULT_PAGES);
  }

  ScratchSpace(Path directory, int maxPages) {
    this.directory = directory;
    this.maxPages = maxPages;
  }

  /** Prefers /var/tmp, because /tmp is often held in memory. */
  private static Path defaultDirectory() {
    String chosen = System.getenv().getOrDefault("TMPDIR", "");
    if (!chosen.isEmpty()) {
      return Path.of(chosen);
    }
    Path onDisk = Path.of("/var/tmp");
    return Files.isWritable(onDisk) ? onDisk : Path.of(System.getProperty("java.io.tmpdir"));
  }

  /** Allocates zeroed words and returns their address, which is never 0. */
  synchronized long allocate(int words) {
    end += words;
    return end - words;
  }

  synchronized long get(long address) {
    return page(address).bytes.getLong(offset(address));
  }

  synchronized void set(long address, long value) {
    Page page = page(address);
    page.bytes.putLong(offset(address), value);
    page.dirty = true;
  }

  /** Stores a record and returns its address. */
  synchronized long write(Record record) {
    byte[] encoded = RecordCodec.encode(record);
    int words = Math.ceilDiv(encoded.length, Long.BYTES);
    ByteBuffer padded = ByteBuffer.wrap(Arrays.copyOf(encoded, words * Long.BYTES));
    long address = allocate(1 + words);
    set(address, words);
    for (int i = 1; i <= words; i++) {
      set(address + i, padded.getLong());
    }
    return address;
  }

  synchronized <T extends Record> T read(Class<T> type, long address) {
    int words = (int) get(address);
    ByteBuffer padded = ByteBuffer.allocate(words * Long.BYTES);
    for (int i = 1; i <= words; i++) {
      padded.putLong(get(address + i));
    }
    try {
      return RecordCodec.decode(type, padded.flip());
    } catch (DecodeException e) {
      throw fail(e);
    }
  }

  synchronized boolean isIntact() {
    return failure == null;
  }

  /** Throws if an earlier access failed, on any thread. */
  synchronized void requireIntact() {
    if (failure != null) {
      throw new UncheckedIOException(failure);
    }
  }

  private static int offset(long address) {
    return (int) (address % PAGE_WORDS) * Long.BYTES;
  }

  private Page page(long address) {
    requireIntact();
    long number = address / PAGE_WORDS;
    Page page = number == lastNumber ? lastPage : cache.get(number);
    if (page == null) {
      try {
        page = cache.size() < maxPages ? new Page() : evict();
        load(page.bytes.clear(), number);
      } catch (IOException e) {
        throw fail(e);
      }
      cache.put(number, page);
    }
    lastNumber = number;
    lastPage = page;
    return page;
  }

  private void load(ByteBuffer bytes, long number) throws IOException {
    int read = 0;
    while (file != null && bytes.hasRemaining() && read >= 0) {
      read = file.read(bytes, number * PAGE_BYTES + bytes.position());
    }
    while (bytes.hasRemaining()) {
      bytes.putLong(0); // beyond the end of the file
    }
  }

  private Page evict() throws IOException {
    Map.Entry<Long, Page> eldest = Objects.requireNonNull(cache.pollFirstEntry());
    Page page = eldest.getValue();
    if (page.dirty) {
      if (file == null) {
        file =
            FileChannel.open(
                Files.createTempFile(directory, "ashlar-fsck", null),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE);
      }
      for (ByteBuffer bytes = page.bytes.clear(); bytes.hasRemaining(); ) {
        file.write(bytes, eldest.getKey() * PAGE_BYTES + bytes.position());
      }
      page.dirty = false;
    }
    return page;
  }

  private UncheckedIOException fail(Exception cause) {
    failure =
        new FailedException(
            "Cannot use a temporary file in %s (%s). Set TMPDIR to a directory with about 50 bytes free per block"
                .formatted(directory, Program.explain(cause)),
            cause);
    return new UncheckedIOException(failure);
  }

  @Override
  public synchronized void close() throws IOException {
    if (file != null) {
      file.close();
    }
  }
}
