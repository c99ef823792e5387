/** The requests and responses of the monitoring endpoint. */
@NullMarked
package dev.ashlar.monitor.http;

import org.jspecify.annotations.NullMarked;
