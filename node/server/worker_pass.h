/*
 * worker_pass - a node's signed statement that it has started a worker with a user's token. Key
 * holders lend the user's stored credentials only to a caller that has both.
 */
#ifndef FLY_NODE_SERVER_WORKER_PASS_H
#define FLY_NODE_SERVER_WORKER_PASS_H

#include "fly/v1/credential_nodes.pb-c.h"
#include "node/server/method.h"
#include "node/server/pool.h"

Fly__V1__WorkerPass *worker_pass_sign(const struct front *f, const char *token, int64_t life_ms,
                                      struct pool *pool);
/* `pass` may be NULL. False: refused here. */
bool worker_pass_admits(const struct front *f, const struct front_request *in,
                        const Fly__V1__WorkerPass *pass);

#endif
