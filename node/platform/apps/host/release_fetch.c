#include "node/platform/apps/host/release_fetch.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/host_search.h"
#include "node/platform/storage/release_store.h"
#include "node/platform/storage/runtime_needs.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/cluster_version.h"

struct waiter {
    release_fetched *done;
    uint64_t context;
};

struct copy {
    struct fly_list link;
    struct front *front;
    struct front_timer timer;
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    char digest[WORKLOAD_DIGEST_MAX + 1];
    uint32_t number;
    bool from_peer;
    bool open;
    struct waiter *waiters;
    size_t waiter_count;
};

static void tell_waiters(struct copy *c, const struct fly_error *cause)
{
    struct fly_error error = {.status = FLY_OK};

    if (cause->status != FLY_OK) {
        (void)fly_error_set(&error, cause->status, "cannot fetch release %u: %s", c->number,
                            cause->text);
    }
    fly_list_drop(&c->link);
    for (size_t i = 0; i < c->waiter_count; i++) {
        c->waiters[i].done(c->front, c->waiters[i].context, &error, c->open);
    }
    c->waiter_count = 0;
}

static void finish(void *user, const struct fly_error *error)
{
    struct copy *c = user;

    if (error->status == FLY_OK && c->from_peer) {
        fly_log_info("release.fetched", F_STR("app", c->app), F_STR("owner", c->owner),
                     F_U64("release", c->number), F_STR("digest", c->digest));
    }
    tell_waiters(c, error);
    free(c->waiters);
    free(c);
}

static void on_stored(void *user, const struct fly_error *error,
                      const struct release_result *result)
{
    struct copy *c = user;

    if (error->status == FLY_OK) {
        runtime_needs_note(app_host_state(c->front)->runtime_needs, result);
    }
    finish(c, error);
}

/* False: `release` is not the process that was asked for. */
static bool store(struct copy *c, const Fly__V1__HostRelease *release)
{
    static _Alignas(16) uint8_t memory[WORKLOAD_ARENA_SIZE]; /* the loop's thread only */
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const struct fly_bytes packed = {release->workload.data, release->workload.len};
    Fly__V1__StagedWorkload staged = FLY__V1__STAGED_WORKLOAD__INIT;
    const Fly__V1__Workload *w = NULL;
    struct fly_error error;

    if (packed.size == 0 || release->env.len > ENV_SEALED_MAX ||
        workload_check(packed, &arena, &w, NULL, &error) != FLY_OK || w->release == NULL ||
        strcmp(w->owner, c->owner) != 0 || strcmp(w->release->app, c->app) != 0 ||
        w->release->number != c->number || strcmp(w->release->digest, c->digest) != 0) {
        return false;
    }
    c->open = w->open;
    staged.workload = release->workload;
    staged.env = release->env;
    staged.uploader = c->owner;
    release_store(c->front, &staged, on_stored, c);
    return true;
}

static bool on_peer_reply(void *user, uint32_t slice, const ProtobufCMessage *reply)
{
    struct copy *c = user;

    (void)slice;
    c->from_peer = true;
    return store(c, (const Fly__V1__HostRelease *)reply);
}

static void ask_peers(struct copy *c)
{
    Fly__V1__CopyReleaseRequest q = FLY__V1__COPY_RELEASE_REQUEST__INIT;

    q.owner = c->owner;
    q.app = c->app;
    q.number = c->number;
    q.digest = c->digest;
    host_search(c->front, &(struct host_query){.method = &rpc_slice_copy_release,
                                               .request = &q.base,
                                               .found = on_peer_reply,
                                               .failed = finish,
                                               .user = c});
}

static void on_agent_reply(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct copy *c = user;

    (void)ticket;
    if (told->error.status != FLY_OK) {
        finish(c, &told->error);
        return;
    }
    Fly__V1__ReleasesReply *reply =
        fly__v1__releases_reply__unpack(NULL, told->bytes.size, told->bytes.data);
    if (reply == NULL || reply->n_releases == 0 || !store(c, reply->releases[0])) {
        ask_peers(c);
    }
    fly__v1__releases_reply__free_unpacked(reply, NULL);
}

bool release_read(struct front *f, const struct release_key *key, const uint8_t *env_key,
                  fetch_done *done, void *user, uint64_t ticket)
{
    Fly__V1__SliceReleasesRequest q = FLY__V1__SLICE_RELEASES_REQUEST__INIT;
    Fly__V1__ReleasesRequest ask = FLY__V1__RELEASES_REQUEST__INIT;
    uint8_t packed[512];

    ask.app = (char *)(uintptr_t)key->app;
    ask.subject = (char *)(uintptr_t)key->owner;
    ask.number = key->number;
    ask.digest = (char *)(uintptr_t)key->digest;
    ask.key = (ProtobufCBinaryData){ENV_KEY_SIZE, (uint8_t *)(uintptr_t)env_key};
    ask.software = SOFTWARE_CURRENT;
    q.ask = &ask;
    if (f->config.platform->fetch == NULL ||
        fly__v1__slice_releases_request__get_packed_size(&q) > sizeof packed) {
        return false;
    }
    const struct agent_upload about = {
        .bytes = {packed, fly__v1__slice_releases_request__pack(&q, packed)}};
    return fetch_ask(f->config.platform->fetch, AGENT_RELEASES, &about, done, user, ticket);
}

static void start(struct front *f, struct front_timer *timer)
{
    struct copy *c = FLY_CONTAINER(timer, struct copy, timer);
    const struct release_key key = {c->owner, c->app, c->number, c->digest};
    struct fly_error error;

    if (f->stopping || !release_read(f, &key, f->config.hooks->env_key(f->config.agent_user),
                                     on_agent_reply, c, 0)) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "%s",
                            f->stopping ? "the node is stopping" : "the host's agent is not ready");
        finish(c, &error);
    }
}

static struct copy *find(const struct front *f, const struct release_key *key)
{
    for (struct fly_list *at = app_host_state(f)->release_fetches.next;
         at != &app_host_state(f)->release_fetches; at = at->next) {
        struct copy *c = FLY_CONTAINER(at, struct copy, link);
        if (c->number == key->number && strcmp(c->digest, key->digest) == 0 &&
            strcmp(c->app, key->app) == 0 && strcmp(c->owner, key->owner) == 0) {
            return c;
        }
    }
    return NULL;
}

void release_fetch(struct front *f, const struct release_key *key, release_fetched *done,
                   uint64_t context)
{
    struct copy *c = find(f, key);

    if (c == NULL) {
        c = calloc(1, sizeof *c);
        FLY_CHECK(c != NULL);
        c->front = f;
        c->number = key->number;
        (void)fly_copy_string(c->owner, sizeof c->owner, key->owner);
        (void)fly_copy_string(c->app, sizeof c->app, key->app);
        (void)fly_copy_string(c->digest, sizeof c->digest, key->digest);
        fly_list_append(&app_host_state(f)->release_fetches, &c->link);
        front_timer_set(f, &c->timer, 0, start);
    }
    c->waiters = reallocarray(c->waiters, c->waiter_count + 1, sizeof c->waiters[0]);
    FLY_CHECK(c->waiters != NULL);
    c->waiters[c->waiter_count++] = (struct waiter){done, context};
}

void release_fetch_abandon(struct front *f)
{
    struct fly_error error;
    size_t count = 0; /* a callback may begin another fetch */

    (void)fly_error_set(&error, FLY_UNAVAILABLE, "the node is stopping");
    for (struct fly_list *at = app_host_state(f)->release_fetches.next;
         at != &app_host_state(f)->release_fetches; at = at->next) {
        count++;
    }
    for (; count > 0; count--) {
        tell_waiters(FLY_CONTAINER(app_host_state(f)->release_fetches.next, struct copy, link),
                     &error);
    }
}
