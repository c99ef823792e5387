package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.disks.ServedDisk;
import dev.ashlar.chunkserver.store.directory.ArchiveFolder;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ArchiveRequest;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.rpc.RpcRequest;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.regex.Pattern;

/** Serves the requests about the metadata archive on one disk. Its methods block. */
record ArchiveRequests(ServedDisk disk) {
  /** A name becomes part of a path. */
  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9-]{0,199}");

  void answer(RpcRequest request, ArchiveRequest message, byte[] payload) throws AshlarException {
    try {
      ArchiveFolder folder =
          disk.store()
              .archive(
                  message instanceof ArchiveRequest.AppendArchive
                      || message instanceof ArchiveRequest.DeleteArchive);
      switch (message) {
        case ArchiveRequest.ListArchive _ ->
            request.reply(new ChunkReply.ArchiveFiles(disk.store().clusterId(), folder.list()));
        case ArchiveRequest.ReadArchive m -> {
          byte[] bytes =
              folder.read(
                  checked(m.name()),
                  Math.max(0, m.offset()),
                  Math.clamp(m.length(), 0, ArchiveRequest.MAX_BYTES));
          request.reply(new ChunkReply.ArchiveDone(), Unpooled.wrappedBuffer(bytes));
        }
        case ArchiveRequest.AppendArchive m -> {
          requireCluster(m.cluster());
          folder.append(checked(m.name()), m.offset(), ByteBuffer.wrap(payload));
          request.reply(new ChunkReply.ArchiveDone());
        }
        case ArchiveRequest.DeleteArchive m -> {
          requireCluster(m.cluster());
          for (String name : m.names()) {
            folder.delete(checked(name));
          }
          request.reply(new ChunkReply.ArchiveDone());
        }
      }
    } catch (AshlarException e) {
      throw e;
    } catch (NoSuchFileException e) {
      throw new AshlarException(ErrorCode.NOT_FOUND, e.getFile() + " does not exist", e);
    } catch (IOException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE, "Cannot use the archive in " + disk.path() + ": " + e, e);
    }
  }

  private void requireCluster(long cluster) throws AshlarException {
    if (disk.isUnbound()) {
      throw new AshlarException(
          ErrorCode.RETRY, "Disk " + DiskName.id(disk.id()) + " is still joining the cluster");
    }
    if (cluster != disk.store().clusterId()) {
      throw new AshlarException(
          ErrorCode.INVALID, "Disk " + DiskName.id(disk.id()) + " belongs to another cluster");
    }
  }

  private static String checked(String name) throws AshlarException {
    if (!NAME.matcher(name).matches()) {
      throw new AshlarException(ErrorCode.INVALID, "That is not the name of a file of the archive");
    }
    return name;
  }
}
