package dev.ashlar.protocol.codec;

import java.lang.reflect.AnnotatedParameterizedType;
import java.lang.reflect.AnnotatedType;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Finds the encoding of a type.
 *
 * @param composites gives the encoding of a record or a sealed interface
 */
record ValueCodecs(Function<Class<?>, ValueCodec> composites) {
  ValueCodec of(AnnotatedType annotated) {
    ValueCodec codec = plain(annotated);
    return isNullable(annotated) ? new NullableCodec(codec) : codec;
  }

  static boolean isNullable(AnnotatedType type) {
    return type.isAnnotationPresent(Nullable.class);
  }

  private ValueCodec plain(AnnotatedType annotated) {
    Type type = annotated.getType();
    if (type instanceof ParameterizedType p && p.getRawType() == List.class) {
      return new ListCodec(
          of(((AnnotatedParameterizedType) annotated).getAnnotatedActualTypeArguments()[0]));
    }
    if (type instanceof Class<?> c) {
      @Nullable ValueCodec leaf = LeafCodec.of(c);
      if (leaf != null) {
        return leaf;
      }
      if (c.isEnum()) {
        return new EnumCodec(c.getEnumConstants());
      }
      if (c.isRecord() || c.isSealed()) {
        return composites.apply(c);
      }
    }
    throw new IllegalArgumentException("There is no encoding for type " + type.getTypeName());
  }

  record NullableCodec(ValueCodec inner) implements ValueCodec {
    @Override
    public void write(@Nullable Object value, RecordOutput out) {
      out.writeBoolean(value != null);
      if (value != null) {
        inner.write(value, out);
      }
    }

    @Override
    public @Nullable Object read(RecordInput in) throws DecodeException {
      if (!in.readBoolean()) {
        return null;
      }
      if (in.atEnd()) {
        throw in.invalid("a value that is cut off");
      }
      return inner.read(in);
    }

    @Override
    public @Nullable Object missing(RecordInput in) throws DecodeException {
      return null;
    }
  }
}
