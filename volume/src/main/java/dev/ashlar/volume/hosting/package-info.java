/** Serves volumes to the clients of gateways and to the nodes of Kubernetes. */
@NullMarked
package dev.ashlar.volume.hosting;

import org.jspecify.annotations.NullMarked;
