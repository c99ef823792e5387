package dev.ashlar.client;

/** The user and group of a new inode. A set-group-ID directory overrides the group. */
public record Owner(int uid, int gid) {}
