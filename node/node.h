/*
 * node - one flynode: identity, inventory, slice, edge and RPC on one loop (DESIGN 8).
 *
 * A turn: read the clocks, run expiries, take the mail, let launches and the owner talk until
 * nothing moves, append what waits as one entry, feed watchers; replies of a turn share writes.
 * Shutdown: stop accepting and say so (GOAWAY), let launches end, end the rest, cut connections,
 * close the log, close the handles, free. Shell.
 */
#ifndef FLY_NODE_NODE_H
#define FLY_NODE_NODE_H

#include "node/config/config.h"

/* Runs `flynode dev` until SIGTERM or SIGINT. The process's exit code. */
int node_run_dev(const struct node_config *config, const struct config_http *http);
/* Like config_check_run, but first replaces the host names in *config with addresses. It also
 * accepts settings that depend on what `init` or `join` stored, such as --host-cores after `init
 * --host`, and then adds the stored settings to *config. UNAVAILABLE: a name does not resolve. */
enum fly_status node_check_run(struct node_config *config, struct config_run *run,
                               struct fly_error *error);
/* Runs `flynode run`: a node among others. `run` is node_check_run's; addresses that were not
 * told are filled in from the state folder. */
int node_run(const struct node_config *config, struct config_run *run);

#endif
