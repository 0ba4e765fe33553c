/*
 * hosts - what the machines are that nodes stand on: the own one, and those of others, who are
 * asked every few seconds. Shell; the loop's thread.
 *
 * All regular questions leave together, so that they share their wake-ups.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_HOSTS_H
#define FLY_NODE_CLUSTER_PEERS_HOSTS_H

#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/links.h"
#include "proto/model/host/host_facts.h"

struct hosts;

enum {
    HOSTS_FIRST_MS = 500, /* then ever more slowly, up to … */
    HOSTS_EVERY_MS = 10000,
    HOSTS_NONE_MS = 60000, /* a peer that serves, and has never been a host since its start */
    HOSTS_CALL_MS = 2000,
};

struct hosts_config {
    const struct directory *directory;
    struct links *links; /* NULL: nobody else is asked */
    /* The machine that this node stands on; false: it brought none, or none yet. */
    bool (*own)(void *user, struct host_facts *out);
    void *user;
};

struct hosts *hosts_create(const struct hosts_config *config);
void hosts_destroy(struct hosts *h);
void hosts_tick(struct hosts *h, int64_t now_ms);
int64_t hosts_deadline(const struct hosts *h);

/* The own one as it is now. */
bool hosts_own(struct hosts *h, struct host_facts *out);
/* At most HOST_FACTS_MAX, some seconds old; `slice` 0: a hole. */
const struct host_facts *hosts_all(const struct hosts *h, uint32_t *count);

#endif
