/*
 * stored - the credentials that the cluster lends to a worker. Outside a worker there are none.
 *
 * A worker's secrets and its pass stay out of the environment, arguments and named files, all of
 * which a project could try to read.
 */
#ifndef FLY_CLIENT_SOURCE_CREDENTIALS_STORED_H
#define FLY_CLIENT_SOURCE_CREDENTIALS_STORED_H

#include "client/lib/session/session.h"
#include "fly/v1/credential_nodes.pb-c.h"

/* This process and the flyrpc commands that it starts use the pass. NULL: the node gave none. */
void stored_take_pass(const Fly__V1__WorkerPass *pass);
/* Whether this is a worker with a pass. */
bool stored_available(void);

/* As CredentialNodes.Lend. The result is valid until the next call. NULL: this is no worker, or
 * stored_problem says why the cluster did not answer. */
const Fly__V1__CredentialRecord *stored_lend(const char *address);
/* Of the last stored_lend; "": none. */
const char *stored_problem(void);
/* Overwrites the secrets of the last stored_lend, which a server's message may repeat. */
void stored_scrub(char *text);

/* As CredentialNodes.Store. Finish `reply` and `failure` in every case. */
enum fly_status stored_put(Fly__V1__CredentialEntry *entry, struct rpc_reply *reply,
                           struct failure *failure);

#endif
