/*
 * fixture - a cluster of three hosts and one app, for the tests of node/platform/apps/core.
 *
 * The hosts have the slices 1 to 3 and 4 cores each. Hosts 1 and 2 are in SIN, and host 3 is in
 * FRA.
 */
#ifndef FLY_TESTS_UNIT_NODE_APPS_FIXTURE_H
#define FLY_TESTS_UNIT_NODE_APPS_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/decide/rollout.h"
#include "proto/base/check.h"

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name
#define GB UINT64_C(1000000000)

enum { HOSTS = 3, REPLICAS = 16 };

struct fixture {
    Fly__V1__App *app; /* the committed record; NULL: there is none */
    struct app_draft draft;
    struct app_view view;
    struct app_host hosts[HOSTS];
    Fly__V1__AppHostReport up[HOSTS];
    Fly__V1__AppReport reports[HOSTS];
    Fly__V1__Vm vms[REPLICAS];
    char ids[REPLICAS][8];
    Fly__V1__AppReplica replicas[REPLICAS];
    Fly__V1__AppReplica *replica_pointers[REPLICAS];
    struct app_timers timers;
    /* The next request: */
    struct app_caller caller;
    Fly__V1__ChangeAppRequest request;
    Fly__V1__AppRollout rollout;
    Fly__V1__AppRelease release;
    Fly__V1__AppProcess web;
    Fly__V1__AppProcess worker;
    Fly__V1__AppProcess *processes[2];
    Fly__V1__AppCount count;
    Fly__V1__AppCount *counts[1];
    struct app_planned planned;
    struct app_refusal refusal;
};

static struct fixture x;
static char *data_volume[] = {TEXT("data")};

static inline Fly__V1__App *copy_record(const Fly__V1__App *app)
{
    static uint8_t bytes[1 << 16];

    assert_true(fly__v1__app__get_packed_size(app) <= sizeof bytes);
    return fly__v1__app__unpack(NULL, fly__v1__app__pack(app, bytes), bytes);
}

static inline void prepare_process(Fly__V1__AppProcess *p, const char *name, const char *digest)
{
    fly__v1__app_process__init(p);
    p->name = TEXT(name);
    p->digest = TEXT(digest);
    p->release = x.release.number;
    p->count = p->cores = 1;
    p->memory_bytes = GB;
}

/* Prepares a valid request. A deploy has one replica of `web`; `worker` is ready to be added. */
static inline void prepare(Fly__V1__AppChange change)
{
    static uint64_t id;

    fly__v1__change_app_request__init(&x.request);
    fly__v1__app_rollout__init(&x.rollout);
    fly__v1__app_release__init(&x.release);
    fly__v1__app_count__init(&x.count);
    x.request.name = TEXT("shop");
    x.request.change = change;
    x.request.id = ++id;
    x.request.revision = x.app != NULL ? x.app->revision : 0;
    x.request.rollout = change == CHANGE(DEPLOY) ? &x.rollout : NULL;
    x.request.counts = x.counts;
    x.request.n_counts = change == CHANGE(SCALE);
    x.counts[0] = &x.count;
    x.count.count = 1;
    x.rollout.release = &x.release;
    x.release.number = x.app != NULL ? x.app->last_number + 1 : 1;
    x.release.processes = x.processes;
    x.release.n_processes = 1;
    prepare_process(x.processes[0] = &x.web, "web", "aa");
    prepare_process(x.processes[1] = &x.worker, "worker", "bb");
    x.web.web = true;
}

static inline void give_volume(Fly__V1__AppProcess *p)
{
    p->volumes = data_volume;
    p->n_volumes = 1;
}

/* Starts again without an app, and prepares a deploy by its owner. */
static inline void reset(void)
{
    static const char *const names[HOSTS] = {"one", "two", "three"};

    fly__v1__app__free_unpacked(x.app, NULL);
    memset(&x, 0, sizeof x);
    for (uint32_t i = 0; i < HOSTS; i++) {
        fly__v1__app_host_report__init(&x.up[i]);
        fly__v1__app_report__init(&x.reports[i]);
        x.up[i].region = i < 2 ? TEXT("SIN") : TEXT("FRA");
        x.up[i].arch = TEXT("amd64");
        x.up[i].cores = 4;
        x.up[i].millicores_free = 4 * MILLICORES;
        x.up[i].memory_bytes = x.up[i].memory_free_bytes = 8 * GB;
        x.hosts[i] = (struct app_host){
            .slice = i + 1, .name = names[i], .up = &x.up[i], .report = &x.reports[i]};
    }
    x.view = (struct app_view){.hosts = x.hosts,
                               .host_count = HOSTS,
                               .replicas = x.replica_pointers,
                               .wall_ms = 1000000,
                               .boot_ms = 1000,
                               .step_id = 1};
    x.caller = (struct app_caller){.subject = "ada", .token = "t", .region = "", .name_taken = ""};
    prepare(CHANGE(DEPLOY));
}

static inline void begin_draft(void)
{
    x.view.step_id++;
    x.view.wall_ms++;
    if (x.app != NULL) {
        draft_begin(&x.draft, x.app);
    } else {
        draft_begin_empty(&x.draft, "ada", "shop");
    }
}

/* The replicas borrow their digests from the record, so a new record has none yet. */
static inline void commit(void)
{
    Fly__V1__App *next = copy_record(&x.draft.app);

    assert_true(app_record_valid(next));
    fly__v1__app__free_unpacked(x.app, NULL);
    x.app = next;
    x.view.replica_count = 0;
    for (size_t i = 0; i < HOSTS; i++) {
        x.reports[i].step_id = next->step_id;
        x.up[i].millicores_free = x.up[i].cores * MILLICORES;
        x.up[i].memory_free_bytes = x.up[i].memory_bytes;
    }
}

/* Gives each slot that is not lost a healthy replica. */
static inline void run_slots(void)
{
    for (size_t i = 0; i < x.app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = x.app->slots[i];
        const Fly__V1__AppProcess *p = app_process_of(x.app, slot->release, slot->digest);
        const size_t at = x.view.replica_count;
        if (app_slot_in(slot, SLOTS_LOST)) {
            continue;
        }
        assert_true(x.view.replica_count++ < REPLICAS);
        (void)snprintf(x.ids[at], sizeof x.ids[at], "vm%zu", at);
        fly__v1__vm__init(&x.vms[at]);
        x.vms[at].id = x.ids[at];
        x.vms[at].region = x.up[slot->slice - 1].region;
        x.vms[at].cores = p->cores;
        RESERVATION_SET(&x.vms[at], RESERVATION_OF(p));
        x.vms[at].memory_bytes = p->memory_bytes;
        x.vms[at].state = FLY__V1__VM_STATE__VM_STATE_STARTED;
        x.vms[at].want = FLY__V1__VM_WANT__VM_WANT_RUN;
        x.vms[at].healthy = true;
        x.up[slot->slice - 1].millicores_free -= RESERVED_PB(p).millicores;
        x.up[slot->slice - 1].memory_free_bytes -= p->memory_bytes;
        fly__v1__app_replica__init(x.replica_pointers[at] = &x.replicas[at]);
        x.replicas[at].vm = &x.vms[at];
        x.replicas[at].release = slot->release;
        x.replicas[at].digest = slot->digest;
        x.replicas[at].slice = slot->slice;
    }
}

/* Applies the prepared request, and commits it if it is accepted. */
static inline bool submit(void)
{
    x.refusal = (struct app_refusal){.status = FLY_OK};
    begin_draft();
    if (!app_change_check(&x.request, &x.refusal) ||
        !app_change(&x.draft, &x.view, &x.request, &x.caller, &x.planned, &x.refusal)) {
        return false;
    }
    commit();
    run_slots();
    return true;
}

/* Submits the prepared deploy, and ends its rollout as a success. */
static inline void deploy(void)
{
    assert_true(submit());
    begin_draft();
    rollout_succeed(&x.draft, &x.view);
    draft_sign_step(&x.draft, x.view.step_id);
    commit();
    run_slots();
}

/* Returns whether the planner changed the record. The hosts follow at once. */
static inline bool plan(void)
{
    begin_draft();
    if (!app_plan(&x.draft, &x.view, &x.timers)) {
        return false;
    }
    commit();
    run_slots();
    return true;
}

static inline void lose_host(uint32_t slice, int64_t away_ms)
{
    x.hosts[slice - 1].up = NULL;
    x.hosts[slice - 1].report = NULL;
    x.hosts[slice - 1].away_ms = away_ms;
}

/* The active slots of each host, such as "210". */
static inline const char *spread(void)
{
    static char text[HOSTS + 1];

    for (uint32_t i = 0; i < HOSTS; i++) {
        text[i] = (char)('0' + app_slots(x.app, NULL, i + 1, SLOTS_ACTIVE));
    }
    return text;
}

/* Submits the request. `text` must be part of the refusal; NULL: the request must be accepted. */
static inline void expect(const char *what, enum fly_status status, const char *text)
{
    const bool accepted = submit();

    if (accepted != (text == NULL) || x.refusal.status != status ||
        (text != NULL && strstr(x.refusal.text, text) == NULL)) {
        fail_msg("%s: status %d, '%s'", what, x.refusal.status, x.refusal.text);
    }
}

static inline int free_fixture(void **state)
{
    (void)state;
    fly__v1__app__free_unpacked(x.app, NULL);
    x.app = NULL;
    return 0;
}

#endif
