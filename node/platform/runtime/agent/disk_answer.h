/* disk_answer - tells a node without root whether the agent's disk has failed. */
#ifndef FLY_NODE_RUNTIME_AGENT_DISK_ANSWER_H
#define FLY_NODE_RUNTIME_AGENT_DISK_ANSWER_H

#include <stdint.h>

struct agent;

/* AGENT_DISK_ERROR. The first question starts the monitor: a node with root shares the agent's
 * directory, so it monitors the disk itself and never asks. Any thread may call this. */
void disk_error_answer(struct agent *a, uint64_t ticket);

#endif
