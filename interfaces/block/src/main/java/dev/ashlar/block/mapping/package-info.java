/** {@code ashlar volume map}: serves volumes as local block devices through supervised gateways. */
@NullMarked
package dev.ashlar.block.mapping;

import org.jspecify.annotations.NullMarked;
