package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/** Reads the entries of a directory a page at a time, in the masters' order. Not thread-safe. */
public final class DirectoryCursor {
  /** The entries per request. */
  public static final int PAGE = 1_000;

  /** Fetches the page after a name, which is empty for the first page. */
  @FunctionalInterface
  public interface Pages {
    MasterReply.Entries after(String name) throws AshlarException;
  }

  private final Pages pages;
  private final Deque<MasterReply.Entry> page = new ArrayDeque<>();
  private String last = "";
  private boolean more = true;

  public DirectoryCursor(Pages pages) {
    this.pages = pages;
  }

  /** The next entry, without consuming it; null after the last. */
  public MasterReply.@Nullable Entry peek() throws AshlarException {
    if (page.isEmpty() && more) {
      MasterReply.Entries fetched = pages.after(last);
      page.addAll(fetched.entries());
      more = fetched.more() && !page.isEmpty();
      last = more ? page.getLast().name() : last;
    }
    return page.peek();
  }

  /** Consumes the next entry; null after the last. */
  public MasterReply.@Nullable Entry next() throws AshlarException {
    return peek() == null ? null : page.remove();
  }

  /** A view of the remaining entries that fails with UncheckedIOException. */
  public Iterator<MasterReply.Entry> unchecked() {
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        try {
          return peek() != null;
        } catch (AshlarException e) {
          throw new UncheckedIOException(e);
        }
      }

      @Override
      public MasterReply.Entry next() {
        var _ = hasNext();
        return page.remove();
      }
    };
  }
}
