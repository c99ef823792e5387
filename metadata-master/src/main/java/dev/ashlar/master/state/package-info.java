/**
 * The replicated state machine of the masters. It is deterministic, and uses no clock, random
 * source, thread or I/O. This package has the sessions, the declarations of the commands, and the
 * dispatchers. Each package below it uses only those that precede it here:
 *
 * <pre>
 * table extent log attribute lease bucket quota protection snapshot lookup access
 * file version content namespace object posix commit cluster migration
 * </pre>
 */
@NullMarked
package dev.ashlar.master.state;

import org.jspecify.annotations.NullMarked;
