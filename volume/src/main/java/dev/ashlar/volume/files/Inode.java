package dev.ashlar.volume.files;

/** The number of a file, for calls that also take a position or a version. */
public record Inode(long number) {}
