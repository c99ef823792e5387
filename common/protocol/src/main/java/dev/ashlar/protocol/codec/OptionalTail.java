package dev.ashlar.protocol.codec;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Leaves this component and all later ones out of the encoding while they are all zero, empty or
 * null. A record can grow in this way although its bytes are replicated state, which must be equal
 * on masters of two releases.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.RECORD_COMPONENT)
public @interface OptionalTail {}
