/** Sends the changes of health from a server's process to webhooks, mail addresses and programs. */
@NullMarked
package dev.ashlar.host.notify;

import org.jspecify.annotations.NullMarked;
