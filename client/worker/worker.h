/*
 * worker - `flyrpc` as a node runs it for a user (proto/model/edge_worker.h).
 *
 * The first process supervises: it interrupts the command when the node asks, and removes all
 * processes and files afterwards. Its child enters the sandbox, unpacks the archive and runs the
 * command.
 */
#ifndef FLY_CLIENT_WORKER_WORKER_H
#define FLY_CLIENT_WORKER_WORKER_H

/* Returns only in the child, with the command line that the node sent. */
void worker_enter(int *argc, char ***argv);

#endif
