package dev.ashlar.client;

import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.NodeRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of a lookup that also revalidated directory entries that the caller has cached.
 *
 * @param attr null if the name does not exist
 * @param staleLinks the cached entries that no longer lead to their inodes
 */
public record CheckedLookup(@Nullable Attr attr, List<NodeRequest.Link> staleLinks) {}
