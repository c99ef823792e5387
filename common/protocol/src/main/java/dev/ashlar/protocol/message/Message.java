package dev.ashlar.protocol.message;

/**
 * The header message of an RPC frame. Tag ranges: from 1 errors and greetings, from 100 requests to
 * masters, from 300 their replies, from 500 requests to chunk servers, from 600 their replies.
 */
public sealed interface Message
    permits MasterRequest, MasterReply, ChunkRequest, ChunkReply, ErrorReply, PreviousRequest {}
