/*
 * machines_division - watches the peers take up a machines file that has just been stored, for the
 * command and the HTTP API.
 *
 * Some rows may wait indefinitely, such as those of a peer that is down. The watch therefore also
 * ends when the machines have stopped changing.
 */
#ifndef FLY_CLIENT_LIB_MACHINES_DIVISION_H
#define FLY_CLIENT_LIB_MACHINES_DIVISION_H

#include <jansson.h>

#include "client/lib/session/session.h"
#include "fly/v1/admin.pb-c.h"
#include "fly/v1/machines_file.pb-c.h"

/* Zero: the division was not observed. */
struct machines_division {
    json_t *peers;  /* the number of the file's machines at each peer, sorted by name */
    size_t waiting; /* rows without a machine */
    const Fly__V1__SlicesReply *told; /* why they wait; NULL: no edge has said so */
    struct rpc_reply reply;           /* owns `told` */
};

/* `timeout_ms` limits each look at the machines. Replaces the session's limits. */
void machines_division_await(struct session *session, int64_t timeout_ms,
                             const Fly__V1__ApplyMachinesReply *applied,
                             struct machines_division *out);
/* Adds `peers`, `waiting` and `waiting_rows`. Each is null if it was not observed. */
void machines_division_add_json(json_t *result, const struct machines_division *division);
void machines_division_fini(struct machines_division *division);

#endif
