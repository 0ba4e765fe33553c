/*
 * jail - both ends of a stream read from the network, so they give up the rights of root. Shell.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_JAIL_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_JAIL_H

#include <stdbool.h>

/* Makes the working directory the root, and drops all capabilities. Also exempts the process from
 * waiting for the writeback that it performs for others. Precedes any thread. False: errno. */
bool stream_jail_enter(void);

#endif
