/*
 * host_search - asks all other hosts the same question, and takes the first useful answer. A host
 * that does not answer therefore delays nothing that another host has. The loop's thread only.
 */
#ifndef FLY_NODE_STORAGE_HOST_SEARCH_H
#define FLY_NODE_STORAGE_HOST_SEARCH_H

#include "proto/base/status.h"
#include "proto/rpc/server.h"

struct front;

struct host_query {
    const struct rpc_method *method;
    const ProtobufCMessage *request; /* copied */
    uint32_t skip;                   /* the slice of a host that is not asked; 0: none */
    /* Takes the reply of the host of `slice`, which ends the search. False: it is of no use. */
    bool (*found)(void *user, uint32_t slice, const ProtobufCMessage *reply);
    /* Ends a search that found nothing. NOT_FOUND: all hosts answered. Otherwise UNAVAILABLE. */
    void (*failed)(void *user, const struct fly_error *error);
    void *user;
};

/* Neither callback runs before this function returns. */
void host_search(struct front *f, const struct host_query *query);

#endif
