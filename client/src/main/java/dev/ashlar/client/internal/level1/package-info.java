/**
 * All that only clusters below the latest feature level need. Its only public class is {@code
 * Compatibility}. Not public API.
 */
@NullMarked
package dev.ashlar.client.internal.level1;

import org.jspecify.annotations.NullMarked;
