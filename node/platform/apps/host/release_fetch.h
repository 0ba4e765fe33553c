/*
 * release_fetch - a host copies one process of a release from the other hosts: its workload, its
 * variables (sealed again for this host), its directory and its image layers.
 */
#ifndef FLY_NODE_APPS_HOST_RELEASE_FETCH_H
#define FLY_NODE_APPS_HOST_RELEASE_FETCH_H

#include "node/platform/images/fetch.h"
#include "proto/base/status.h"

struct front;

struct release_key {
    const char *owner;
    const char *app;
    uint32_t number;
    const char *digest;
};

/* FLY_OK: this host stores the process and can launch it. Otherwise `error->text` completes
 * "machine M …". FLY_UNAVAILABLE: a host that may have the release does not answer. `open` is as
 * in the stored workload. */
typedef void release_fetched(struct front *f, uint64_t context, const struct fly_error *error,
                             bool open);

/* Copies `key`. Calls `done` once, on a later turn of the loop, or when the node shuts down.
 * A process that this host already stores completely needs no call to another host. */
void release_fetch(struct front *f, const struct release_key *key, release_fetched *done,
                   uint64_t context);
/* The node shuts down: calls `done` for every fetch in progress. */
void release_fetch_abandon(struct front *f);

/* Asks this host's agent for a stored process, with its variables sealed for `env_key`. `done` gets
 * a packed ReleasesReply. False: the agent is busy or not ready. */
bool release_read(struct front *f, const struct release_key *key, const uint8_t *env_key,
                  fetch_done *done, void *user, uint64_t ticket);

#endif
