#include "node/platform/storage/release_store.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/file_fetch.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"

enum { PAUSE_MS = 100, BUSY_MAX = 10 };

struct store {
    struct front *front;
    struct front_timer timer;
    release_stored *done;
    void *user;
    Fly__V1__Workload *workload;
    char uploader[FLY_SUBJECT_SIZE];
    uint32_t busy; /* how often the agent did not accept the question */
    uint32_t runtimes;
    bool fetched_directory;
    size_t next_layer;
    size_t size;
    uint8_t question[]; /* a packed StagedWorkload */
};

static void finish(struct store *s, const struct fly_error *error, bool fetching)
{
    s->done(s->user, error, &(struct release_result){s->workload, fetching, s->runtimes});
    fly__v1__workload__free_unpacked(s->workload, NULL);
    free(s);
}

static front_timer_fn ask_agent;
static front_timer_fn fetch_layer;

static void on_file(void *user, const struct fly_error *error)
{
    struct store *s = user;
    const bool more = s->next_layer > 0 && s->next_layer < s->workload->image->n_layers;

    if (error->status != FLY_OK) {
        finish(s, error, true);
    } else {
        front_timer_set(s->front, &s->timer, 0, more ? fetch_layer : ask_agent);
    }
}

static void fetch_layer(struct front *f, struct front_timer *timer)
{
    struct store *s = FLY_CONTAINER(timer, struct store, timer);
    const Fly__V1__Layer *layer = s->workload->image->layers[s->next_layer++];
    struct file_key key = {.layer_size = layer->size};

    memcpy(key.digest.bytes, layer->digest.data, sizeof key.digest.bytes);
    file_fetch(f, &key, on_file, s);
}

static void fetch_directory(struct store *s)
{
    struct file_key key = {.layer_size = 0};

    memcpy(key.digest.bytes, s->workload->folder.data, sizeof key.digest.bytes);
    (void)fly_copy_string(key.owner, sizeof key.owner, s->workload->owner);
    (void)fly_copy_string(key.app, sizeof key.app, s->workload->release->app);
    (void)fly_copy_string(key.uploader, sizeof key.uploader, s->uploader);
    s->fetched_directory = true;
    file_fetch(s->front, &key, on_file, s);
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct store *s = user;
    const bool missing = told->error.status == FLY_NOT_FOUND;

    (void)ticket;
    if (missing && told->have == AGENT_LACKS_FOLDER && !s->fetched_directory) {
        fetch_directory(s);
    } else if (missing && told->have == AGENT_LACKS_LAYER && s->next_layer == 0) {
        front_timer_set(s->front, &s->timer, 0, fetch_layer);
    } else {
        s->runtimes = told->error.status == FLY_OK ? (uint32_t)told->have : 0;
        finish(s, &told->error, false);
    }
}

static void ask_agent(struct front *f, struct front_timer *timer)
{
    struct store *s = FLY_CONTAINER(timer, struct store, timer);
    const struct agent_upload about = {.bytes = {s->question, s->size}};
    struct fly_error error;

    if (f->stopping || s->busy == BUSY_MAX) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "%s",
                            f->stopping ? "the node is stopping" : "the host's agent is not ready");
        finish(s, &error, false);
    } else if (!fetch_ask(f->config.platform->fetch, AGENT_STAGE, &about, on_told, s, 0)) {
        s->busy++;
        front_timer_set(f, &s->timer, PAUSE_MS, ask_agent);
    }
}

void release_store(struct front *f, const Fly__V1__StagedWorkload *staged, release_stored *done,
                   void *user)
{
    Fly__V1__StagedWorkload known = *staged;

    known.base.n_unknown_fields = 0; /* they could exceed what the agent accepts */
    struct store *s = calloc(1, sizeof *s + fly__v1__staged_workload__get_packed_size(&known));
    FLY_CHECK(s != NULL);
    s->front = f;
    s->done = done;
    s->user = user;
    s->size = fly__v1__staged_workload__pack(&known, s->question);
    s->workload = fly__v1__workload__unpack(NULL, staged->workload.len, staged->workload.data);
    FLY_CHECK(s->workload != NULL && s->size <= AGENT_BYTES_MAX);
    (void)fly_copy_string(s->uploader, sizeof s->uploader, staged->uploader);
    front_timer_set(f, &s->timer, 0, ask_agent);
}
