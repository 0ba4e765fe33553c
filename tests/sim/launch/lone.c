#include "tests/sim/launch/lone.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/devices.h"

enum { TAG = 7 };

struct owner_now lone_now(const struct lone *l)
{
    return (struct owner_now){l->w->now_ms, l->w->now_ms + SIM_WALL_MS + l->skew_ms};
}

int64_t lone_delay(struct lone *l)
{
    return sim_between(l->w, 0, !l->w->healing && sim_chance(l->w, 60) ? 4000 : 60);
}

uint64_t lone_post(struct lone *l, struct owner_call call, struct care_step step)
{
    const unsigned faults = l->w->healing ? 0 : 40;

    call.cookie = ++l->cookies;
    for (int copies = sim_chance(l->w, faults) ? 0 : 1 + sim_chance(l->w, faults);
         copies > 0 && l->mail_count < LONE_MAIL_MAX; copies--) {
        l->mail[l->mail_count++] = (struct letter){l->w->now_ms + lone_delay(l), call, step};
    }
    return call.cookie;
}

void lone_add_machines(struct lone *l, uint32_t clean_s)
{
    struct fly_error error;

    for (uint32_t i = 0; i < l->config.slice.machines_max; i++) {
        struct owner_call call = {.kind = OWNER_MACHINE,
                                  .machine_change = OWNER_MACHINE_ADD,
                                  .region = "FRA",
                                  .cores = 4,
                                  .memory_bytes = UINT64_C(8000000000)};
        (void)snprintf(call.name, sizeof call.name, "m%u", i);
        FLY_CHECK(devices_parse("gpu=3", &call.terms.devices, &error) == FLY_OK);
        if (slice_machine_find(l->follower, call.name) == SLICE_NONE) {
            (void)lone_post(l, call,
                            (struct care_step){.action = CARE_SET_TIME, .seconds = clean_s});
        }
    }
}

uint64_t lone_launch(struct lone *l, struct owner_call call)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)l->cookies);
    FLY_CHECK(key_from_text(text, &call.key));
    if (call.subject[0] == '\0') {
        (void)fly_copy_string(call.subject, sizeof call.subject, "ana");
    }
    (void)fly_copy_string(call.region, sizeof call.region, "FRA");
    call.kind = OWNER_OPEN;
    call.cookie = lone_post(l, call, (struct care_step){.action = 0});
    l->earmark = call.commit ? l->earmark : call;
    return call.cookie;
}

static void drain(struct lone *l)
{
    struct owner_answer a;

    while (owner_next_answer(l->owner, &a)) {
        if (a.code == OWNER_EARMARKED && a.cookie == l->earmark.cookie) {
            l->earmark.kind = OWNER_COMMIT;
            l->earmark.earmark = a.earmark;
            (void)lone_post(l, l->earmark, (struct care_step){.action = 0});
        }
        l->scenario->answered(l, &a);
    }
}

static void commit(struct lone *l)
{
    const struct sim_entry *entry = &l->log[l->committed++];

    FLY_CHECK(slice_apply(l->follower, entry->data, entry->size, &l->effects, NULL) == FLY_OK);
    for (uint32_t i = 0; i < l->effects.event_count; i++) {
        const struct event *e = &l->effects.events[i];
        sim_trace(l->w, "%s: event %d, change %d by '%s', VM %llx", e->machine, e->type,
                  e->care_change, e->by, (unsigned long long)e->vm);
        l->w->vm_count += e->type == EVENT_VM_STARTED;
        l->scenario->happened(l, e);
    }
    if (l->owner != NULL) {
        FLY_CHECK(owner_apply(l->owner, entry->data, entry->size, NULL) == FLY_OK);
        drain(l);
    }
}

static void take_snapshot(struct lone *l)
{
    struct slice_view *view = slice_view_take(owner_state(l->owner));
    const size_t max = snapshot_size_max(view);

    free(l->snapshot.data);
    l->snapshot.data = malloc(max);
    FLY_CHECK(l->snapshot.data != NULL);
    l->snapshot.size = snapshot_encode(view, l->snapshot.data, max);
    l->snapshot_index = l->committed;
    slice_view_drop(owner_state(l->owner), view);
}

static void start(struct lone *l)
{
    struct fly_error error;

    l->config.boot = ++l->term;
    l->owner = owner_init(calloc(1, owner_size(&l->config)), &l->config);
    owner_set_own_machine(l->owner, "");
    owner_allow_formats(l->owner);
    if (l->snapshot.data != NULL && snapshot_decode(owner_state(l->owner), l->snapshot.data,
                                                    l->snapshot.size, &error) != FLY_OK) {
        sim_fail(l->w, "the leader's own snapshot does not decode: %s", error.text);
    }
    for (uint32_t i = l->snapshot_index; i < l->committed; i++) {
        FLY_CHECK(owner_apply(l->owner, l->log[i].data, l->log[i].size, NULL) == FLY_OK);
    }
    l->scenario->restored(l);
    owner_lead(l->owner, l->term, 1, lone_now(l));
}

static void crash(struct lone *l)
{
    sim_trace(l->w, "the leader crashes");
    free(l->owner);
    l->owner = NULL;
    while (l->committed < l->appended && sim_chance(l->w, 600)) {
        commit(l);
    }
    while (l->appended > l->committed) {
        free(l->log[--l->appended].data);
    }
    l->scenario->crashed(l);
}

static void lead(struct lone *l)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    size_t size = 0;

    owner_tick(l->owner, lone_now(l));
    for (uint32_t i = l->mail_count; i-- > 0;) {
        if (l->mail[i].due_ms <= l->w->now_ms) {
            struct letter letter = l->mail[i];
            l->mail[i] = l->mail[--l->mail_count];
            letter.call.care = &letter.step;
            owner_call(l->owner, &letter.call, lone_now(l));
            drain(l);
        }
    }
    while ((size = owner_next_batch(l->owner, lone_now(l), batch, sizeof batch)) > 0) {
        FLY_CHECK(l->appended < LONE_LOG_MAX);
        uint8_t *data = malloc(size);
        FLY_CHECK(data != NULL);
        l->log[l->appended++] = (struct sim_entry){memcpy(data, batch, size), size};
    }
    while (l->committed < l->appended && sim_chance(l->w, 600)) {
        commit(l);
    }
    if (owner_ready(l->owner) && sim_chance(l->w, 20)) {
        take_snapshot(l);
    }
    if (!l->w->healing && sim_chance(l->w, l->crashes)) {
        crash(l);
    }
}

void lone_step(struct lone *l)
{
    if (l->owner == NULL && l->w->now_ms >= l->start_ms) {
        start(l);
    }
    if (l->owner != NULL) {
        lead(l);
    }
}

void lone_open(struct lone *l, struct sim_world *w, const struct lone_scenario *scenario,
               uint32_t machines)
{
    fly_rng_seed(&w->rng, w->seed);
    l->w = w;
    l->scenario = scenario;
    l->config = (struct owner_config){.slice = {.machines_max = machines, .records_max = 2048},
                                      .tag = TAG,
                                      .root_tag = TAG,
                                      .flights_max = 64,
                                      .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                      .events_max = 16,
                                      .events_bytes_max = 16384};
    l->follower = slice_state_init(calloc(1, slice_state_size(&l->config.slice)), &l->config.slice);
}

void lone_close(struct lone *l)
{
    while (l->appended > 0) {
        free(l->log[--l->appended].data);
    }
    free(l->snapshot.data);
    free(l->follower);
    free(l->owner);
}
