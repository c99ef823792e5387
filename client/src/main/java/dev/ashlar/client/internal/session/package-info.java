/** The connection to a cluster: master requests, leases, pins and server health. Not public API. */
@NullMarked
package dev.ashlar.client.internal.session;

import org.jspecify.annotations.NullMarked;
