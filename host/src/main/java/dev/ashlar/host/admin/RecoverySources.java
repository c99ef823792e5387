package dev.ashlar.host.admin;

import java.nio.file.Path;
import java.util.List;

/**
 * The places in which a recovery looks for the metadata.
 *
 * @param directories those of masters on this host; they need not exist
 * @param ownMasters the addresses of the masters of these directories
 * @param masters the addresses of other masters, which may still run
 * @param servers the addresses of chunk servers
 * @param discovers whether it also asks the servers and masters that the metadata lists
 */
public record RecoverySources(
    List<Path> directories,
    List<String> ownMasters,
    List<String> masters,
    List<String> servers,
    boolean discovers) {}
