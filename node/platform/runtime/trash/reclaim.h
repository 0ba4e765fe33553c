/*
 * A tool that lacks disk space must not evict the trash while the host stores superseded releases,
 * and only the agent knows those. The tool therefore connects to the socket `reclaim` in the state
 * directory. The agent deletes the releases, and then closes the connection. Shell.
 *
 * `state` is the path of the state directory, relative to the directory `at` or to AT_FDCWD.
 */
#ifndef FLY_NODE_RUNTIME_TRASH_RECLAIM_H
#define FLY_NODE_RUNTIME_TRASH_RECLAIM_H

/* Returns the agent's socket, or -1. */
int reclaim_listen(int at, const char *state);
/* Waits for the agent, if one runs. The caller then measures the free space again. */
void reclaim_request(int at, const char *state);

#endif
