/*
 * ending - the order in which a tracker gives up its volumes when its lease ends. Pure.
 */
#ifndef FLY_NODE_STANDBY_CORE_ENDING_H
#define FLY_NODE_STANDBY_CORE_ENDING_H

#include <stddef.h>

enum ending_step {
    ENDING_UNMOUNT, /* kills the programs, and then syncs and unmounts within a limit */
    ENDING_END_DAEMON,
    ENDING_DONE,
};

/* `index` counts from 0. */
enum ending_step ending_step_at(size_t index);

#endif
