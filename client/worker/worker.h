/*
 * worker - `flyrpc` as a node runs it for a user (proto/worker/order.h).
 *
 * The first process supervises: it interrupts the command when the node asks, and removes all
 * processes and files afterwards. Its child enters the sandbox, unpacks the archive and runs the
 * command.
 */
#ifndef FLY_CLIENT_WORKER_WORKER_H
#define FLY_CLIENT_WORKER_WORKER_H

/* Returns only in the child. If `pushed_branch` is not empty, the archive is a git push. */
void worker_enter(const char *pushed_branch);

#endif
