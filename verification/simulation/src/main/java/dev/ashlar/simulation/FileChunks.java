package dev.ashlar.simulation;

import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import java.util.List;

/** A file with its chunks of one policy, and one of its paths. */
record FileChunks(Attr attr, String path, List<ChunkPlace> chunks) {}
