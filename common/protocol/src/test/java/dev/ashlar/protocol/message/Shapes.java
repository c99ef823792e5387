package dev.ashlar.protocol.message;

import dev.ashlar.protocol.codec.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Test records: older and newer versions of a type, and some with every kind of component. */
public final class Shapes {
  private Shapes() {}

  public record Old(long id, String name) {}

  /** A later version of {@link Old}. */
  public record New(
      long id,
      String name,
      boolean flag,
      int number,
      long large,
      String text,
      byte[] bytes,
      int[] ints,
      long[] longs,
      FileType type,
      Inner inner,
      List<Inner> list,
      @Nullable String maybe,
      @Nullable Choice choice) {}

  public record Inner(long a, String b) {}

  public record OldOuter(Old inner, List<Old> list, long last) {}

  public record NewOuter(New inner, List<New> list, long last) {}

  public sealed interface Choice {}

  @Tag(1)
  public record One(long value) implements Choice {}

  @Tag(7)
  record Seven() implements Choice {}

  /** {@link Choice} in a later version. */
  sealed interface LaterChoice {}

  @Tag(1)
  record LaterOne(long value) implements LaterChoice {}

  @Tag(8)
  public record Eight() implements LaterChoice {}

  public record HasChoice(long id, Choice choice) {}

  public record Tree(List<Tree> children) {}

  public record Chain(@Nullable Chain next) {}

  public record Picky(int value) {
    public Picky {
      if (value != 3) {
        throw new IllegalArgumentException("only 3, not " + value);
      }
    }
  }

  public record AllNullable(
      @Nullable String text,
      byte @Nullable [] bytes,
      int @Nullable [] ints,
      @Nullable FileType type,
      @Nullable Inner inner,
      List<@Nullable String> texts,
      List<Long> longs) {}

  public record Empty() {}

  public record NoEncoding(double value) {}

  public sealed interface TwiceTagged {}

  @Tag(4)
  record First() implements TwiceTagged {}

  @Tag(4)
  record Second() implements TwiceTagged {}

  public record Untagged() {}
}
