/*
 * node_restart - starts the node again in the same process, so that it needs no service manager.
 */
#ifndef FLY_NODE_LOOP_NODE_RESTART_H
#define FLY_NODE_LOOP_NODE_RESTART_H

/* Call it after the node has stopped. It returns only if it fails, and logs why. */
void node_restart(void);

#endif
