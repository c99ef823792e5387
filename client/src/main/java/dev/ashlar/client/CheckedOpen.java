package dev.ashlar.client;

import dev.ashlar.protocol.message.NodeRequest;
import java.util.List;

/**
 * The result of an open that also revalidated directory entries that the caller has cached.
 *
 * @param file the caller closes it, also if a link is stale
 * @param staleLinks the cached entries that no longer lead to their inodes
 */
public record CheckedOpen(OpenFile file, List<NodeRequest.Link> staleLinks) {}
