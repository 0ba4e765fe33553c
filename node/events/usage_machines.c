#include "node/events/usage_machines.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/model/devices.h"

enum condition { LISTED, DOWN, CORDONED, CONDITIONS };
enum answer { NO, YES, PERHAPS }; /* PERHAPS counts as NO if no earlier event tells more */

struct machine_log {
    char name[FLY_NAME_SIZE];
    struct track {
        int64_t from_ms; /* `ms` covers the period from this time on */
        uint64_t ms;
        enum answer earlier;
    } tracks[CONDITIONS];
    bool is_present;
    uint32_t cores;
    struct devices devices;
    uint64_t whole_ms;
    uint64_t core_ms; /* these two are of shares */
    uint64_t device_ms[FLY_DEVICE_KINDS_MAX];
};

static uint32_t hash_of(const char *name)
{
    return (uint32_t)fly_fnv64_text(FLY_FNV64_BASIS, name);
}

static struct machine_log *find(const struct usage_machines *u, const char *name)
{
    if (u->count == 0) {
        return NULL;
    }
    struct index_cursor cursor = index_search(&u->index, hash_of(name));

    for (uint32_t at; (at = index_next(&u->index, &cursor)) != UINT32_MAX;) {
        if (strcmp(u->all[at].name, name) == 0) {
            return &u->all[at];
        }
    }
    return NULL;
}

static void grow(struct usage_machines *u)
{
    u->max = 4 * u->max + 64;
    struct machine_log *grown = reallocarray(u->all, u->max, sizeof *grown);
    void *places = calloc(1, index_size(u->max));

    FLY_CHECK(grown != NULL && places != NULL);
    u->all = grown;
    free(u->index.places);
    index_init(&u->index, places, u->max);
    for (uint32_t i = 0; i < u->count; i++) {
        index_add(&u->index, hash_of(u->all[i].name), i);
    }
}

/* A new machine counts as listed until `known_ms`, because its slice may have been lost then. */
static struct machine_log *log_of(struct usage_machines *u, const char *name, int64_t known_ms)
{
    struct machine_log *m = find(u, name);

    if (m != NULL) {
        return m;
    }
    if (u->count == u->max) {
        grow(u);
    }
    index_add(&u->index, hash_of(name), u->count);
    m = &u->all[u->count++];
    *m = (struct machine_log){.tracks[LISTED].earlier = YES};
    (void)fly_copy_string(m->name, sizeof m->name, name);
    for (size_t i = 0; i < CONDITIONS; i++) {
        m->tracks[i].from_ms = known_ms < u->until_ms ? known_ms : u->until_ms;
    }
    return m;
}

void usage_machines_begin(struct usage_machines *u, const struct catalog_machine *now)
{
    struct machine_log *m = log_of(u, now->name, u->until_ms);

    m->tracks[DOWN].earlier = machine_care_state(now->care) == CARE_DOWN ? YES : NO;
    m->tracks[CORDONED].earlier = now->cordoned ? YES : NO;
    m->is_present = true;
    m->cores = now->cores;
    m->devices = now->devices;
}

static bool is_in_doubt(const struct usage_machines *u, const struct track *t)
{
    return t->earlier == PERHAPS && t->from_ms > u->since_ms;
}

static uint64_t uncounted_ms(const struct usage_machines *u, const struct track *t, int64_t at_ms)
{
    const int64_t from_ms = at_ms > u->since_ms ? at_ms : u->since_ms;

    return t->from_ms > from_ms ? (uint64_t)(t->from_ms - from_ms) : 0;
}

static void step_back(struct usage_machines *u, struct track *t, int64_t time_ms, bool after,
                      enum answer before)
{
    u->doubts -= is_in_doubt(u, t);
    t->ms += after ? uncounted_ms(u, t, time_ms) : 0;
    t->from_ms = time_ms < t->from_ms ? time_ms : t->from_ms;
    t->earlier = before;
    u->doubts += is_in_doubt(u, t);
}

static enum answer was_down(const struct event *e)
{
    if (e->care.state == CARE_DOWN) {
        return e->care_change == 0 ? YES : NO;
    }
    return e->care_change == CARE_CHANGE_UP                                              ? YES
           : e->care_change == CARE_CHANGE_DECLARED || e->care_change == CARE_CHANGE_DUE ? PERHAPS
                                                                                         : NO;
}

/* Only events tell the size of a machine that has gone. It was empty after its last VM. */
static void learn_size(struct machine_log *m, const struct event *e)
{
    const uint32_t cores = e->vm != 0 ? e->machine_cores_free : e->cores;

    m->cores = !m->is_present && cores > m->cores ? cores : m->cores;
    if (!devices_given(&m->devices)) {
        m->devices = e->machine_devices;
    }
}

void usage_machines_take(struct usage_machines *u, const struct event *e, int64_t time_ms)
{
    struct machine_log *m = log_of(u, e->machine, time_ms);
    struct track *cordoned = &m->tracks[CORDONED];

    learn_size(m, e);
    if (e->type == EVENT_MACHINE_ADDED || e->type == EVENT_MACHINE_REMOVED) {
        const bool is_added = e->type == EVENT_MACHINE_ADDED;
        step_back(u, &m->tracks[LISTED], time_ms, is_added, is_added ? NO : YES);
        step_back(u, &m->tracks[DOWN], time_ms, false, is_added ? NO : PERHAPS);
        step_back(u, cordoned, time_ms, false, is_added ? NO : PERHAPS);
        return;
    }
    step_back(u, &m->tracks[DOWN], time_ms, e->care.state == CARE_DOWN, was_down(e));
    if (e->type == EVENT_MACHINE_CORDONED) { /* a new reason repeats the event */
        step_back(u, cordoned, time_ms, true, e->note[0] != '\0' ? PERHAPS : NO);
    } else if (e->type == EVENT_MACHINE_UNCORDONED) {
        step_back(u, cordoned, time_ms, false, YES);
    } else if (e->type == EVENT_VM_STARTED && e->starts_s == 0 && cordoned->earlier == PERHAPS) {
        step_back(u, cordoned, time_ms, false, NO);
    }
}

bool usage_machines_doubt(const struct usage_machines *u, const char *name)
{
    const struct machine_log *m = find(u, name);

    return m != NULL && (is_in_doubt(u, &m->tracks[DOWN]) || is_in_doubt(u, &m->tracks[CORDONED]));
}

void usage_machines_reserve(struct usage_machines *u, const struct usage_item *item)
{
    struct machine_log *m = log_of(u, item->machine, item->ended_ms);
    const uint64_t ms = usage_item_ms(item, u->since_ms, u->until_ms);

    if (item->whole) {
        m->whole_ms += ms;
        return;
    }
    m->core_ms += ms * item->millicores / MILLICORES;
    for (size_t i = 0; i < devices_kind_count(&m->devices); i++) {
        const struct device_kind *held = devices_find(item->devices, m->devices.kinds[i].name);
        m->device_ms[i] += held != NULL ? ms * held->count : 0;
    }
}

static uint64_t total_ms(const struct usage_machines *u, const struct track *t)
{
    return t->ms + (t->earlier == YES ? uncounted_ms(u, t, u->since_ms) : 0);
}

const char *usage_machines_sum(const struct usage_machines *u, uint32_t index,
                               struct machine_times *out)
{
    const struct machine_log *m = &u->all[index];
    uint64_t shared_ms = m->cores > 0 ? m->core_ms / m->cores : 0;

    for (size_t i = 0; i < devices_kind_count(&m->devices); i++) {
        const uint64_t ms = m->device_ms[i] / m->devices.kinds[i].count;
        shared_ms = ms > shared_ms ? ms : shared_ms;
    }
    *out = (struct machine_times){.listed_ms = total_ms(u, &m->tracks[LISTED]),
                                  .used_ms = m->whole_ms + shared_ms,
                                  .down_ms = total_ms(u, &m->tracks[DOWN]),
                                  .cordoned_ms = total_ms(u, &m->tracks[CORDONED])};
    /* Its row may have shrunk. */
    out->used_ms = out->used_ms < out->listed_ms ? out->used_ms : out->listed_ms;
    return m->name;
}

void usage_machines_fini(struct usage_machines *u)
{
    free(u->all);
    free(u->index.places);
}
