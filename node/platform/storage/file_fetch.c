#include "node/platform/storage/file_fetch.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/feature_state.h"
#include "node/platform/storage/host_search.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/archive.h"

enum {
    PAUSE_MS = 100,
    PART_MS = 15000,
    PARTS_MAX = 8,       /* of one directory, in flight */
    DIRECTORIES_MAX = 4, /* that are copied at a time; the others wait */
    STALLS_MAX = 10,     /* attempts in a row that make no progress */
};

struct waiter {
    file_fetched *done;
    void *user;
};

struct transfer {
    struct fly_list link;
    struct front *front;
    struct file_key key;
    struct front_timer timer;
    struct waiter *waiters;
    size_t waiter_count;
    uint32_t stalls;
    bool located; /* a layer: another host has it */
    /* A directory: */
    bool active; /* it counts towards DIRECTORIES_MAX */
    bool packages_last;
    bool broken; /* no more parts are requested in this attempt */
    uint32_t from;
    uint32_t skip;
    uint32_t parts;
    uint64_t size;
    uint64_t next; /* offset of the next part to request */
    uint64_t have;
    uint64_t most;            /* the highest `have` of all attempts */
    struct fly_error refusal; /* of the agent, in this attempt */
};

static const struct fly_error success = {.status = FLY_OK};

static void finish(void *user, const struct fly_error *error)
{
    struct transfer *t = user;

    fly_list_drop(&t->link);
    for (size_t i = 0; i < t->waiter_count; i++) {
        t->waiters[i].done(t->waiters[i].user, error);
    }
    free(t->waiters);
    free(t);
}

/* True: the transfer has ended, and `t` is gone. */
static bool gives_up(struct transfer *t)
{
    struct fly_error error;

    if (!t->front->stopping && t->stalls <= STALLS_MAX) {
        return false;
    }
    (void)fly_error_set(&error, FLY_UNAVAILABLE, "%s",
                        t->front->stopping ? "the node is stopping"
                                           : "the transfer from another host makes no progress");
    finish(t, &error);
    return true;
}

/* --- layers: node/platform/images/fetch.c copies a layer for as long as somebody asks for it ---
 */

static front_timer_fn poll_layer;

static bool on_layer_found(void *user, uint32_t slice, const ProtobufCMessage *reply)
{
    struct transfer *t = user;

    (void)slice;
    (void)reply;
    t->located = true;
    front_timer_set(t->front, &t->timer, 0, poll_layer);
    return true;
}

/* fetch.c would appoint this transfer to upload a layer that no host has, and would make the user's
 * real upload wait. So the search comes first. */
static void search_layer(struct transfer *t)
{
    Fly__V1__LayerRequest q = FLY__V1__LAYER_REQUEST__INIT;

    q.digest = (ProtobufCBinaryData){sizeof t->key.digest.bytes, t->key.digest.bytes};
    q.offset = t->key.layer_size;
    host_search(t->front, &(struct host_query){.method = &rpc_slice_layer,
                                               .request = &q.base,
                                               .found = on_layer_found,
                                               .failed = finish,
                                               .user = t});
}

static void on_layer_state(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct transfer *t = user;
    struct fly_error error;

    (void)ticket;
    t->stalls = 0;
    if (told->error.status != FLY_OK) {
        finish(t, &told->error);
    } else if (told->comes) {
        front_timer_set(t->front, &t->timer, PAUSE_MS, poll_layer);
    } else if (told->have >= t->key.layer_size) {
        finish(t, &success);
    } else if (!t->located) {
        search_layer(t);
    } else {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "the host with the image stopped answering");
        finish(t, &error);
    }
}

static void poll_layer(struct front *f, struct front_timer *timer)
{
    struct transfer *t = FLY_CONTAINER(timer, struct transfer, timer);
    const struct agent_upload layer = {.digest = t->key.digest, .size = t->key.layer_size};

    if (gives_up(t)) {
        return;
    }
    if (!(t->located ? fetch_upload(f->config.platform->fetch, &layer, on_layer_state, t, 0)
                     : fetch_ask(f->config.platform->fetch, AGENT_LAYER_PUT, &layer, on_layer_state,
                                 t, 0))) {
        t->stalls++;
        front_timer_set(f, &t->timer, PAUSE_MS, poll_layer);
    }
}

/* --- directories --- */

static front_timer_fn request_parts;
static front_timer_fn search_directory;

static Fly__V1__FolderRequest directory_request(struct transfer *t)
{
    Fly__V1__FolderRequest q = FLY__V1__FOLDER_REQUEST__INIT;

    q.owner = t->key.owner;
    q.app = t->key.app;
    q.digest = (ProtobufCBinaryData){sizeof t->key.digest.bytes, t->key.digest.bytes};
    q.packages_last = t->packages_last;
    return q;
}

static uint64_t part_size(const struct transfer *t, uint64_t offset)
{
    return t->size - offset < ARCHIVE_PIECE_MAX ? t->size - offset : ARCHIVE_PIECE_MAX;
}

static void end_part(struct transfer *t, bool stored)
{
    t->parts--;
    t->broken = t->broken || !stored;
    front_timer_set(t->front, &t->timer, 0, request_parts);
}

static void on_part_stored(void *user, uint64_t end, const struct agent_told *told)
{
    struct transfer *t = user;
    const bool ok = told->error.status == FLY_OK;

    if (!ok && t->refusal.status == FLY_OK) {
        t->refusal = told->error;
    }
    t->have = ok ? told->have : 0;
    end_part(t, t->have == end);
}

static void on_part(void *user, uint64_t offset, struct rpc_reply *reply)
{
    struct transfer *t = user;
    const Fly__V1__LayerReply *r = (const Fly__V1__LayerReply *)reply->message;
    struct agent_upload part = {.digest = t->key.digest, .size = t->size, .offset = offset};
    bool ok = reply->status == FLY_OK && !t->front->stopping && r->size == t->size &&
              r->bytes.len == part_size(t, offset);

    if (ok) {
        part.bytes = (struct fly_bytes){r->bytes.data, r->bytes.len};
        memcpy(part.subject, t->key.uploader, sizeof part.subject);
        ok = fetch_ask(t->front->config.platform->fetch, AGENT_FOLDER_PUT, &part, on_part_stored, t,
                       offset + r->bytes.len);
    }
    if (!ok) {
        t->skip = reply->status == FLY_DATA_LOSS ? t->from : t->skip;
        end_part(t, false);
    }
    rpc_reply_fini(reply);
}

/* No part is in flight. */
static void end_attempt(struct transfer *t)
{
    char hex[2 * FLY_WORKLOAD_SIZE + 1];

    if (t->have == t->size) {
        fly_hex_encode(t->key.digest.bytes, sizeof t->key.digest.bytes, hex);
        fly_log_info("directory.fetched", F_STR("directory", hex), F_STR("app", t->key.app),
                     F_U64("size", t->size));
        finish(t, &success);
        return;
    }
    if (t->refusal.status == FLY_INVALID_ARGUMENT) {
        /* The digest differs: try the other order of the entries, and then another host. */
        t->skip = t->packages_last ? t->from : t->skip;
        t->packages_last = !t->packages_last;
    } else if (t->refusal.status != FLY_OK) {
        finish(t, &t->refusal);
        return;
    }
    t->stalls = t->have > t->most ? 0 : t->stalls + 1;
    t->most = t->have > t->most ? t->have : t->most;
    front_timer_set(t->front, &t->timer, PAUSE_MS, search_directory);
}

static void request_parts(struct front *f, struct front_timer *timer)
{
    struct transfer *t = FLY_CONTAINER(timer, struct transfer, timer);
    Fly__V1__FolderRequest q = directory_request(t);

    while (!t->broken && !f->stopping && t->parts < PARTS_MAX && t->next < t->size) {
        const struct remote_call remote = {.to = directory_host(f->config.directory, t->from),
                                           .method = &rpc_slice_folder,
                                           .request = &q.base,
                                           .timeout_ms = PART_MS};
        q.offset = t->next;
        t->broken = !front_send(f, &remote, on_part, t, t->next);
        t->parts += !t->broken;
        t->next += part_size(t, t->next);
    }
    if (t->parts == 0) {
        end_attempt(t);
    }
}

static bool on_directory_found(void *user, uint32_t slice, const ProtobufCMessage *reply)
{
    struct transfer *t = user;
    const uint64_t size = ((const Fly__V1__LayerReply *)reply)->size;

    if (size == 0 || size > ARCHIVE_SIZE_MAX) {
        return false;
    }
    t->from = slice;
    t->size = size;
    t->have = t->have < size ? t->have : 0;
    t->next = t->have;
    t->broken = false;
    t->refusal = success;
    front_timer_set(t->front, &t->timer, 0, request_parts);
    return true;
}

static uint32_t active_directories(const struct front *f)
{
    uint32_t count = 0;

    for (struct fly_list *at = storage_state(f)->file_fetches.next;
         at != &storage_state(f)->file_fetches; at = at->next) {
        count += FLY_CONTAINER(at, struct transfer, link)->active;
    }
    return count;
}

static void search_directory(struct front *f, struct front_timer *timer)
{
    struct transfer *t = FLY_CONTAINER(timer, struct transfer, timer);
    Fly__V1__FolderRequest q = directory_request(t);

    if (gives_up(t)) {
        return;
    }
    if (!t->active && active_directories(f) >= DIRECTORIES_MAX) {
        front_timer_set(f, &t->timer, PAUSE_MS, search_directory);
        return;
    }
    t->active = true;
    q.size_only = true;
    host_search(f, &(struct host_query){.method = &rpc_slice_folder,
                                        .request = &q.base,
                                        .skip = t->skip,
                                        .found = on_directory_found,
                                        .failed = finish,
                                        .user = t});
}

/* --- requests --- */

static struct transfer *find(const struct front *f, const struct file_key *key)
{
    for (struct fly_list *at = storage_state(f)->file_fetches.next;
         at != &storage_state(f)->file_fetches; at = at->next) {
        struct transfer *t = FLY_CONTAINER(at, struct transfer, link);
        if (memcmp(&t->key.digest, &key->digest, sizeof key->digest) == 0 &&
            t->key.layer_size == key->layer_size && strcmp(t->key.owner, key->owner) == 0 &&
            strcmp(t->key.app, key->app) == 0 && strcmp(t->key.uploader, key->uploader) == 0) {
            return t;
        }
    }
    return NULL;
}

void file_fetch(struct front *f, const struct file_key *key, file_fetched *done, void *user)
{
    struct transfer *t = find(f, key);

    if (t == NULL) {
        t = calloc(1, sizeof *t);
        FLY_CHECK(t != NULL);
        t->front = f;
        t->key = *key;
        fly_list_append(&storage_state(f)->file_fetches, &t->link);
        front_timer_set(f, &t->timer, 0, key->layer_size != 0 ? poll_layer : search_directory);
    }
    t->waiters = reallocarray(t->waiters, t->waiter_count + 1, sizeof t->waiters[0]);
    FLY_CHECK(t->waiters != NULL);
    t->waiters[t->waiter_count++] = (struct waiter){done, user};
}
