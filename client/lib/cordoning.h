/*
 * cordoning - the requests and the result of one cordon or uncordon, for the command and the HTTP
 * API. A peer with many machines takes several calls.
 */
#ifndef FLY_CLIENT_LIB_CORDONING_H
#define FLY_CLIENT_LIB_CORDONING_H

#include <jansson.h>

#include "client/lib/session/session.h"
#include "fly/v1/edge.pb-c.h"
#include "proto/model/placement.h"

/* The caller sets the first five members, and calls cordon_fini. */
struct cordon {
    const char *name; /* of a node or a machine */
    bool opens;
    const char *reason; /* may be NULL */
    uint32_t of_slice;  /* instead of a name, which is then "" */
    bool spares_cluster_file;

    json_t *changed;     /* an array with the names of the machines that were not so before */
    json_t *kept;        /* likewise those that stay cordoned, although their peer opens */
    uint32_t kept_count; /* may exceed that array */
    uint32_t slice;      /* of a node, if the reply names it */
    char machine[FLY_NAME_SIZE]; /* if the reply names one; a busy machine keeps a former name */
};

/* Returns the request of every call, which borrows from `cordon`. */
Fly__V1__CordonRequest cordon_begin(struct cordon *cordon);
/* True: the request must be sent again. */
bool cordon_take_reply(struct cordon *cordon, const Fly__V1__CordonReply *reply);
json_t *shape_cordon(const struct cordon *cordon);
void cordon_fini(struct cordon *cordon);

/* Opens the machines that a restore has closed, and appends their names to `opened`. It fails with
 * UNAVAILABLE, after opening the others, if a peer has not added some of them yet. */
enum fly_status cordon_open_restored(struct session *session, int64_t timeout_ms, json_t *opened,
                                     struct failure *failure);
json_t *shape_restored_opened(json_t *opened);

#endif
