#include "node/platform/apps/host/actions.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.pb-c.h"
#include "fly/v1/trash.pb-c.h"
#include "node/platform/apps/host/destroyed.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/host_ports.h"
#include "node/platform/apps/host/progress.h"
#include "node/platform/apps/host/release_fetch.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/runtime/agent/usage.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/sleep_time.h"
#include "proto/base/time.h"
#include "proto/model/app/extra_server.h"

enum {
    FLIGHTS_MAX = 256,
    KEEPER_FETCHES_MAX = 4, /* fetches for a slot do not wait for these */
    RETRY_MS = 500,
    STARTS_MS = 250, /* between two questions about the starts of a rollout */
    LATER_STARTS_MS = 1000,
    ORDERS_MS = 25, /* and about its snapshots, for which a replica waits */
};

struct flight {
    struct fly_list link;
    uint32_t id;
    struct app_entry *entry;
    enum app_action_kind kind;
    uint32_t release;
    char digest[FLY_LABELS_SIZE];
    uint64_t version; /* a sweep: of the entry when it began */
    size_t drops;     /* a sweep: how many requests it has made */
    size_t starts;    /* how many starts the agent was asked about */
};

static struct flight *begin(struct reconciler *r, struct app_entry *entry,
                            const struct app_action *action)
{
    struct app_host_state *state = app_host_state(r->f);
    struct flight *flight = calloc(1, sizeof *flight);

    FLY_CHECK(flight != NULL);
    *flight = (struct flight){.id = ++state->flight_id, .entry = entry, .kind = action->kind};
    if (action->process != NULL) {
        flight->release = action->process->release;
        (void)fly_copy_string(flight->digest, sizeof flight->digest, action->process->digest);
    }
    fly_list_append(&state->flights, &flight->link);
    state->flight_count++;
    return flight;
}

static struct flight *find(const struct reconciler *r, uint64_t id)
{
    struct app_host_state *state = app_host_state(r->f);

    for (struct fly_list *at = state->flights.next; at != &state->flights; at = at->next) {
        if (FLY_CONTAINER(at, struct flight, link)->id == id) {
            return FLY_CONTAINER(at, struct flight, link);
        }
    }
    return NULL;
}

static void end(struct reconciler *r, struct flight *flight)
{
    fly_list_drop(&flight->link);
    app_host_state(r->f)->flight_count--;
    r->shares_version++;
    free(flight);
}

/* Ends a flight that the app's next step waits for. */
static void end_call(struct reconciler *r, struct flight *flight, bool succeeded)
{
    struct app_progress *progress = progress_of(flight->entry);

    progress->calls--;
    if (!succeeded) {
        progress->failed = true;
        progress->retry_ms = fly_clock_boot_ms() + RETRY_MS;
    }
    end(r, flight);
}

static void refuse(const struct flight *flight, struct stock *stock, bool transient,
                   const char *cause)
{
    if (stock->failures == 0 || strcmp(stock->cause, cause) != 0) {
        fly_log_warn("app.refused", F_STR("app", flight->entry->app->name),
                     F_U64("release", flight->release), F_STR("reason", cause));
    }
    progress_refuse(stock, transient, cause, fly_clock_boot_ms());
    stock->launch_failed = flight->kind == APP_LAUNCH;
}

/* --- fetches --- */

static void on_fetched(struct front *f, uint64_t id, const struct fly_error *error, bool open)
{
    struct reconciler *r = reconciler_of(f);
    struct flight *flight = r != NULL ? find(r, id) : NULL;

    if (flight == NULL) {
        return;
    }
    struct stock *stock = progress_find(flight->entry, flight->release, flight->digest);
    if (stock != NULL && error->status == FLY_OK) {
        stock->state = APP_STOCK_STORED;
        stock->open = open;
        stock->failures = stock->launch_failed ? stock->failures : 0;
    } else if (stock != NULL) {
        refuse(flight, stock, error->status == FLY_UNAVAILABLE, error->text);
    }
    app_host_state(r->f)->fetch_count--;
    end(r, flight);
}

static bool fetch(struct reconciler *r, struct app_entry *entry, const struct app_action *action)
{
    struct app_host_state *state = app_host_state(r->f);
    const Fly__V1__AppProcess *p = action->process;
    const Fly__V1__AppRelease *release = app_release_of(entry->app, p); /* NULL for a preset */
    const struct release_key key = {entry->app->owner, entry->app->name,
                                    release != NULL ? release->number : p->release, p->digest};
    const bool urgent = p->slice == r->f->config.tag ||
                        app_slots(entry->app, p, r->f->config.tag, SLOTS_RUNNING) > 0;

    if (state->fetch_count >= (urgent ? FLIGHTS_MAX / 8 : KEEPER_FETCHES_MAX)) {
        return false;
    }
    progress_stock(entry, p)->state = APP_STOCK_FETCHING;
    state->fetch_count++;
    release_fetch(r->f, &key, on_fetched, begin(r, entry, action)->id);
    return true;
}

/* --- calls to the slice's owner --- */

/* The slice refuses keys that are older than those that it has forgotten, so after a step back of
 * the clock a replica gets a key without a time. The slice keeps such a key for much longer. */
static void make_key(struct owner *owner, uint32_t slice, int64_t wall_ms, struct fly_key *out)
{
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    randombytes_buf(random, sizeof random);
    key_mint(out, slice, (uint32_t)(wall_ms / 1000), random);
    if (owner != NULL && slice_key_age(owner_state(owner), out, wall_ms) != SLICE_OK) {
        randombytes_buf(out->bytes, sizeof out->bytes);
        out->bytes[0] = 0;
    }
}

static void fill_launch(struct owner_call *call, const Fly__V1__App *app,
                        const struct app_action *action, const Fly__V1__AppHostReport *host)
{
    const Fly__V1__AppProcess *p = action->process;

    call->kind = OWNER_OPEN;
    call->commit = call->succeeds = true;
    call->cores = p->cores;
    call->memory_bytes = p->memory_bytes;
    call->reservation = RESERVATION_OF(p);
    call->workload.bytes[0] = 1; /* the host replaces it with the stored workload's digest */
    (void)fly_copy_string(call->subject, sizeof call->subject, app->owner);
    (void)fly_copy_string(call->name, sizeof call->name, app->name);
    (void)fly_copy_string(call->region, sizeof call->region, host->region);
    (void)fly_copy_string(call->arch, sizeof call->arch, p->arch);
    app_labels(app, p, call->labels);
    if (action->is_extra) {
        (void)fly_append_string(call->labels, sizeof call->labels, EXTRA_SERVER_LABEL);
    }
    /* A host that takes over many idle apps must not start them all. A rollout must see its own. */
    if (p->sleep_ms != 0 && app_release_of(app, p) == app->current &&
        strlen(call->name) + strlen(call->labels) + strlen(SLEEP_LABEL) <= FLY_NAMED_MAX) {
        const size_t size = strlen(call->labels);
        (void)fly_copy_string(call->labels + size, sizeof call->labels - size, SLEEP_LABEL);
    }
    spec_digest(call->region, call->cores, call->memory_bytes, call->name, &call->workload,
                &call->digest);
}

bool actions_run(struct reconciler *r, struct app_entry *entry, const struct app_action *action,
                 const Fly__V1__AppHostReport *host, struct owner_now now)
{
    struct owner_call call = {.kind = OWNER_WANT};

    if (action->kind == APP_FETCH) {
        return fetch(r, entry, action);
    }
    if (app_host_state(r->f)->flight_count >= FLIGHTS_MAX) {
        return false;
    }
    if (action->kind == APP_LAUNCH) {
        fill_launch(&call, entry->app, action, host);
        make_key(router_owner(r->f->config.router, host->slice), host->slice, now.wall_ms,
                 &call.key);
    } else {
        FLY_CHECK(vmid_parse(action->replica->vm->id, &call.vm));
        call.kind = action->kind == APP_DESTROY ? OWNER_DESTROY : OWNER_WANT;
        call.want = action->kind == APP_STOP                         ? VM_WANT_STOP
                    : action->kind == APP_DESTROY                    ? 0
                    : action->replica->vm->want == (int)VM_WANT_STOP ? VM_WANT_RUN
                                                                     : VM_WANT_RESTART;
    }
    if (action->kind == APP_RESTART) {
        host_ports_note_restart(r->f, call.vm, now.boot_ms);
    }
    const uint32_t slice = action->kind == APP_LAUNCH ? host->slice : action->replica->slice;
    struct flight *flight = begin(r, entry, action);
    call.cookie = cookie_encode((struct cookie){.kind = COOKIE_APPS, .generation = flight->id});
    progress_of(entry)->calls++;
    if (router_owner(r->f->config.router, slice) == NULL ||
        !router_call(r->f->config.router, slice, &call, NULL, NULL, now)) {
        end_call(r, flight, false);
    }
    return true;
}

/* Returns whether the obstacle may go away by itself. */
static bool explain_launch(const struct owner_answer *answer, char cause[static APP_TEXT_SIZE])
{
    const struct owner_room *room = &answer->room;
    const enum host_lack_kind lack = room->lack.kind;
    char memory[FLY_TIME_TEXT_SIZE];

    fly_size_format(room->lack.memory_free_bytes, memory);
    if (answer->code != OWNER_ELSEWHERE) {
        (void)snprintf(cause, APP_TEXT_SIZE, "cannot launch a replica: %s",
                       answer->text != NULL ? answer->text : "its slice refused the launch");
    } else if (lack == HOST_LACKS_ARCH) {
        (void)snprintf(cause, APP_TEXT_SIZE, "has the architecture %s", room->lack.what);
    } else if (lack == HOST_LACKS_PROGRAM) {
        (void)snprintf(cause, APP_TEXT_SIZE, "lacks '%s'", room->lack.what);
        return strcmp(room->lack.what, HOST_LACKS_RELEASE) == 0;
    } else if (lack == HOST_LACKS_ACCESS) {
        (void)snprintf(cause, APP_TEXT_SIZE, "does not allow the host access: %s", room->lack.what);
        return false;
    } else if (lack == HOST_LACKS_VOLUME) {
        (void)snprintf(cause, APP_TEXT_SIZE, "cannot attach the volume, which VM %s is using",
                       room->lack.what);
    } else if (lack == HOST_LACKS_MEMORY) {
        (void)snprintf(cause, APP_TEXT_SIZE,
                       "has only %s of memory free; other programs use the rest", memory);
    } else {
        (void)snprintf(cause, APP_TEXT_SIZE, "%s",
                       room->folder_missing != 0 ? "lacks the release's files"
                       : room->disk_short        ? "has too little free disk space"
                       : room->cordoned > 0      ? "is cordoned or full"
                                                 : "has no free capacity for the replica");
    }
    return lack != HOST_LACKS_ARCH && !room->disk_short;
}

void actions_answer(struct reconciler *r, uint64_t cookie, const struct owner_answer *answer)
{
    struct flight *flight = find(r, cookie_decode(cookie).generation);
    const bool done = answer != NULL && answer->code == OWNER_VM;
    char cause[APP_TEXT_SIZE];

    if (flight == NULL) {
        return;
    }
    struct stock *stock = flight->kind == APP_LAUNCH
                              ? progress_find(flight->entry, flight->release, flight->digest)
                              : NULL;
    if (stock != NULL && done) {
        stock->failures = stock->state == APP_STOCK_STORED ? 0 : stock->failures;
    } else if (stock != NULL && answer != NULL && answer->code != OWNER_UNKNOWN) {
        const bool transient = explain_launch(answer, cause);
        if (stock->state != APP_STOCK_REFUSED) {
            refuse(flight, stock, transient, cause);
        }
        end_call(r, flight, true); /* the stock has its own pause */
        return;
    }
    end_call(r, flight, done || (answer != NULL && answer->code == OWNER_NOT_FOUND));
}

/* --- starts that may write to volumes --- */

static void on_starts(void *user, uint64_t id, const struct agent_told *told)
{
    const struct front *f = user;
    struct flight *flight = reconciler_of(f) != NULL ? find(reconciler_of(f), id) : NULL;
    struct fly_reader in = fly_reader_over(told->bytes.data, told->bytes.size);

    if (flight == NULL) {
        return;
    }
    struct app_progress *progress = progress_of(flight->entry);
    if (told->error.status == FLY_OK && told->bytes.size == flight->starts * USAGE_START_SIZE) {
        free(progress->starts);
        progress->starts = calloc(flight->starts + 1, sizeof progress->starts[0]);
        FLY_CHECK(progress->starts != NULL);
        progress->start_count = flight->starts;
        progress->starts_ms = fly_clock_boot_ms();
        for (size_t i = 0; i < flight->starts; i++) {
            progress->starts[i].vm = fly_get_u64(&in);
            progress->starts[i].state.began_ms = (int64_t)fly_get_u64(&in);
            progress->starts[i].state.written_ms = (int64_t)fly_get_u64(&in);
            progress->starts[i].state.flags = fly_get_u64(&in);
        }
    }
    progress->asks_starts = false;
    end(reconciler_of(f), flight);
}

int64_t actions_watch_starts(struct reconciler *r, struct app_entry *entry,
                             const struct app_share *share, int64_t now_ms)
{
    const struct app_action action = {.kind = APP_FETCH};
    uint8_t bytes[8 * USAGE_STARTS_MAX + 1];
    struct fly_writer ids = fly_writer_over(bytes, sizeof bytes);

    progress_choose_starts(entry, share, now_ms, &ids);
    if (ids.size == 0 || progress_of(entry)->asks_starts) {
        return INT64_MAX;
    }
    struct app_progress *progress = progress_of(entry);
    if (now_ms >= progress->starts_due_ms) {
        fly_put_u8(&ids, 0); /* selects the starts */
        const struct agent_upload about = {.bytes = {bytes, ids.size}};
        struct flight *flight = begin(r, entry, &action);
        flight->starts = ids.size / 8;
        progress->starts_due_ms =
            now_ms + (entry->app->rollout != NULL ? STARTS_MS : LATER_STARTS_MS);
        progress->asks_starts = fetch_ask(r->f->config.platform->fetch, AGENT_USAGE, &about,
                                          on_starts, r->f, flight->id);
        if (!progress->asks_starts) {
            end(r, flight);
        }
    }
    return progress->starts_due_ms;
}

/* --- snapshots --- */

static void on_ordered(void *user, uint64_t id, const struct agent_told *told)
{
    const struct front *f = user;
    struct flight *flight = reconciler_of(f) != NULL ? find(reconciler_of(f), id) : NULL;

    if (flight == NULL) {
        return;
    }
    Fly__V1__AppSnapshotReport *report =
        told->error.status == FLY_OK
            ? fly__v1__app_snapshot_report__unpack(NULL, told->bytes.size, told->bytes.data)
            : NULL;
    if (report != NULL) {
        progress_put_snapshot(flight->entry, report);
    }
    progress_of(flight->entry)->snapshot_calls--;
    end(reconciler_of(f), flight);
}

int64_t actions_order(struct reconciler *r, struct app_entry *entry,
                      const struct app_actions *actions, int64_t now_ms)
{
    struct app_progress *progress = progress_of(entry);
    Fly__V1__TrashQuestion q = FLY__V1__TRASH_QUESTION__INIT;

    if (progress->snapshot_calls > 0 || now_ms < progress->snapshots_due_ms) {
        return progress->snapshot_calls > 0 ? INT64_MAX : progress->snapshots_due_ms;
    }
    q.action = FLY__V1__TRASH_ACTION__TRASH_ACTION_SNAPSHOT;
    q.subject = entry->app->owner;
    q.name = entry->app->name;
    for (size_t i = 0; i < actions->order_count; i++) {
        q.snapshot = (Fly__V1__AppSnapshot *)(uintptr_t)actions->orders[i].snapshot;
        q.late = actions->orders[i].late;
        uint8_t *packed = malloc(fly__v1__trash_question__get_packed_size(&q));
        FLY_CHECK(packed != NULL);
        const struct agent_upload about = {
            .bytes = {packed, fly__v1__trash_question__pack(&q, packed)}};
        struct flight *flight = begin(r, entry, &(struct app_action){.kind = APP_FETCH});
        if (fetch_ask(r->f->config.platform->fetch, AGENT_TRASH, &about, on_ordered, r->f,
                      flight->id)) {
            progress->snapshot_calls++;
        } else {
            end(r, flight);
        }
        free(packed);
    }
    progress->snapshots_due_ms = now_ms + ORDERS_MS;
    return progress->snapshots_due_ms;
}

/* --- obsolete releases --- */

/* The sweep's next request. False: there is none. */
static bool next_drop(const Fly__V1__App *app, size_t index, Fly__V1__DropReleasesRequest *drop,
                      char *digests[static APP_PROCESSES_MAX])
{
    if (app->destroyed_ms != 0 && index-- == 0) {
        drop->until_ms = app->destroyed_ms;
        return true;
    }
    if (index < app->n_discarded) {
        drop->number = app->discarded[index];
        return true;
    }
    if (index > app->n_discarded || app->current == NULL) {
        return false;
    }
    /* what a concurrent deploy staged under the same number, and the release command */
    drop->number = app->current->number;
    drop->except = digests;
    for (; drop->n_except < app->current->n_processes; drop->n_except++) {
        digests[drop->n_except] = app->current->processes[drop->n_except]->digest;
    }
    return true;
}

static void finish_sweep(struct reconciler *r, struct flight *flight)
{
    struct app_entry *entry = flight->entry;
    struct app_progress *progress = progress_of(entry);

    entry->sweeps = false;
    table_touch(&r->table);
    for (size_t i = 0; i < progress->stock_count; i++) { /* the sweep may have dropped these too */
        if (progress->stocks[i].state == APP_STOCK_STORED) {
            progress->stocks[i].state = APP_STOCK_UNKNOWN;
        }
    }
    end_call(r, flight, true);
}

static void on_dropped(void *user, uint64_t id, const struct agent_told *told)
{
    struct front *f = user;
    struct reconciler *r = reconciler_of(f);
    struct flight *flight = r != NULL ? find(r, id) : NULL;
    Fly__V1__SliceReleasesRequest q = FLY__V1__SLICE_RELEASES_REQUEST__INIT;
    Fly__V1__DropReleasesRequest drop = FLY__V1__DROP_RELEASES_REQUEST__INIT;
    Fly__V1__ReleasesRequest ask = FLY__V1__RELEASES_REQUEST__INIT;
    char *digests[APP_PROCESSES_MAX];
    uint8_t packed[1024 + APP_PROCESSES_MAX * (APP_DIGEST_MAX + 4)];

    if (flight == NULL) {
        return;
    }
    const Fly__V1__App *app = flight->entry->app;
    if (r->closed || told->error.status != FLY_OK || flight->version != flight->entry->version) {
        end_call(r, flight, told->error.status == FLY_OK);
        return;
    }
    drop.app = ask.app = app->name;
    drop.subject = ask.subject = app->owner;
    q.drop = &drop;
    q.ask = &ask;
    if (!next_drop(app, flight->drops++, &drop, digests) ||
        fly__v1__slice_releases_request__get_packed_size(&q) > sizeof packed) {
        finish_sweep(r, flight);
        return;
    }
    const struct agent_upload about = {
        .bytes = {packed, fly__v1__slice_releases_request__pack(&q, packed)}};
    if (!fetch_ask(f->config.platform->fetch, AGENT_RELEASES, &about, on_dropped, f, id)) {
        end_call(r, flight, false);
    }
}

void actions_sweep(struct reconciler *r, struct app_entry *entry, uint32_t slice)
{
    const struct app_action action = {.kind = APP_DESTROY};
    const struct agent_told nothing = {.have = 0};

    if (app_host_state(r->f)->flight_count < FLIGHTS_MAX / 8) {
        struct flight *flight = begin(r, entry, &action);
        flight->version = entry->version;
        progress_of(entry)->calls++;
        if (entry->app->trashed == NULL) {
            on_dropped(r->f, flight->id, &nothing);
        } else if (!destroyed_keep(r->f, entry->app, slice, on_dropped, flight->id)) {
            end_call(r, flight, false);
        }
    }
}

void actions_close(struct reconciler *r)
{
    struct app_host_state *state = app_host_state(r->f);

    for (struct fly_list *at = state->flights.next, *next = NULL; at != &state->flights;
         at = next) {
        next = at->next;
        free(FLY_CONTAINER(at, struct flight, link));
    }
}
