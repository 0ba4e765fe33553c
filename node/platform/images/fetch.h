/*
 * fetch - layers of images on their way to this host: from its users, and from other hosts, which
 * get theirs here too. sources.h decides, and the agent has the disk. Shell; the loop's thread.
 */
#ifndef FLY_IMAGES_FETCH_H
#define FLY_IMAGES_FETCH_H

#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/links.h"
#include "node/platform/runtime/agent/agent.h"

struct fetch;

struct fetch_config {
    uint32_t tag; /* of the slice here */
    const struct directory *directory;
    struct links *links; /* NULL: there are no other hosts */
    /* agent_ask, whose answer comes to fetch_told. False: not now. */
    bool (*ask)(void *user, enum agent_question question, const struct agent_upload *about,
                uint64_t ticket);
    void *user;
};

/* The answer is borrowed. */
typedef void fetch_done(void *user, uint64_t ticket, const struct agent_told *told);

struct fetch *fetch_create(const struct fetch_config *config);
/* Whoever still waits is told that the node stops. NULL is fine. */
void fetch_destroy(struct fetch *f);

/* Asks the agent here; `done` runs once, later. False: not now. */
bool fetch_ask(struct fetch *f, enum agent_question question, const struct agent_upload *about,
               fetch_done *done, void *user, uint64_t ticket);
/* The same for a user's AGENT_LAYER_PUT. `comes` in its answer: ask again, and send nothing. */
bool fetch_upload(struct fetch *f, const struct agent_upload *part, fetch_done *done, void *user,
                  uint64_t ticket);
/* Whether a layer will be here soon: the host of slice `by` wants to know. */
bool fetch_soon(struct fetch *f, const struct fly_workload *digest, uint32_t by);

void fetch_told(struct fetch *f, uint64_t ticket, const struct agent_told *told);
void fetch_tick(struct fetch *f, int64_t now_ms);
int64_t fetch_deadline(const struct fetch *f);

#endif
