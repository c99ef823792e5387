/**
 * The chunk server process, which wires together the disks, the requests, the heartbeats and the
 * leader's tasks. It makes no decisions about other servers.
 *
 * <p>A server's threads are named after it: {@code -heartbeat}; {@code -disk-ID} for each disk,
 * which monitors and scrubs it (in addition to the store's writer thread); and, only while there is
 * work, up to four {@code -lookup}, one {@code -rebuild} for each slot and one {@code -chores}.
 * Network threads are shared by the process and never block. No thread waits for another server
 * without a timeout.
 */
@NullMarked
package dev.ashlar.chunkserver.server;

import org.jspecify.annotations.NullMarked;
