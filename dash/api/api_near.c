/* api_near - which region a launch "near" means. */
#include <math.h>
#include <string.h>

#include "dash/api/api_internal.h"
#include "proto/model/machine.h"
#include "proto/model/placing.h"

struct candidate {
    bool runs;  /* programs */
    bool there; /* it has machines for this */
    bool room;  /* by its sums */
    bool fits;  /* on one machine */
    double km;
};

struct weighed {
    struct candidate all[PICTURE_REGIONS_MAX];
    uint32_t count;
    uint32_t undecided; /* with room, and no machine was found yet that it fits on */
};

static void find_runs(const struct dash_state *state, struct weighed *w)
{
    for (size_t i = 0; i < state->member_count; i++) {
        const struct dash_member *m = &state->members[i];
        uint32_t region = m->runs ? picture_region_find(state->picture, m->region) : PICTURE_NONE;
        if (region != PICTURE_NONE) {
            w->all[region].runs = true;
        }
    }
}

/* False: from where is not known. */
static bool weigh(const struct picture *p, const struct api_place *place, const char *own,
                  const struct api_need *need, struct weighed *w)
{
    uint32_t home = place == NULL ? picture_region_find(p, own) : PICTURE_NONE;
    struct api_place from = {0};

    if (place != NULL) {
        from = *place;
    } else if (home == PICTURE_NONE) {
        return false;
    }
    const struct picture_region *h = home != PICTURE_NONE ? picture_region_at(p, home) : NULL;
    bool somewhere = place != NULL || h->has_position;
    if (place == NULL) {
        from = (struct api_place){h->latitude, h->longitude};
    }
    w->count = picture_region_count(p);
    for (uint32_t i = 0; i < w->count; i++) {
        const struct picture_region *r = picture_region_at(p, i);
        struct candidate *c = &w->all[i];
        c->there = r->machines > 0 && (c->runs || !need->runs);
        c->room =
            c->there && r->cores_free >= need->cores && r->memory_free_bytes >= need->memory_bytes;
        w->undecided += c->room ? 1 : 0;
        c->km = i == home ? 0
                : somewhere && r->has_position
                    ? limits_distance_km(from.latitude, from.longitude, r->latitude, r->longitude)
                    : INFINITY; /* nobody knows: after all others */
    }
    return true;
}

static bool lacks_nothing(const struct picture *p, uint32_t index, const struct placing_spec *spec)
{
    struct picture_machine m;

    if (!picture_machine(p, index, &m)) {
        return false;
    }
    const struct placing_machine machine = {.name = m.name,
                                            .labels = picture_details(p, index)->labels,
                                            .cores = m.cores,
                                            .memory_bytes = m.memory_bytes,
                                            .millicores_free = MILLICORES_FREE(&m),
                                            .memory_free_bytes = m.memory_free_bytes,
                                            .devices = picture_devices(p, index),
                                            .in_use = m.memory_free_bytes < m.memory_bytes,
                                            .unreachable = m.unreachable,
                                            .cordoned = m.cordoned,
                                            .down = m.care->state == CARE_DOWN,
                                            .cleaning = m.care->state == CARE_CLEANING,
                                            .clean_s = m.care->clean_s,
                                            .booked_s = m.booked_s};
    return placing_judge(&machine, spec).lacks == 0;
}

static void decide_region(const struct picture *p, uint32_t index, const struct placing_spec *spec,
                          struct weighed *w)
{
    const uint16_t region = picture_machine_region(p, index);

    if (region < w->count && w->all[region].room && !w->all[region].fits &&
        lacks_nothing(p, index, spec)) {
        w->all[region].fits = true;
        w->undecided--;
    }
}

/* In pieces: the node's loop waits for the lock. */
static void find_fits(struct dash_state *state, const struct api_need *need, struct weighed *w)
{
    const struct placing_spec spec = {.cores = need->cores,
                                      .memory_bytes = need->memory_bytes,
                                      .where = need->where,
                                      .until_ms = need->until_ms};
    uint32_t at = 0;
    bool more = w->undecided > 0;

    while (more) {
        (void)pthread_mutex_lock(&state->lock);
        uint32_t end = picture_count(state->picture);
        for (uint32_t n = 0; n < API_SCAN_PIECE && at < end && w->undecided > 0; n++) {
            decide_region(state->picture, at++, &spec, w);
        }
        more = at < end && w->undecided > 0;
        (void)pthread_mutex_unlock(&state->lock);
        dash_state_give_way(state);
    }
}

/* With room before without, then the nearer one. */
static bool better(const struct candidate *a, const struct candidate *b)
{
    return a->fits != b->fits ? a->fits : a->km < b->km;
}

static uint32_t best_of(const struct weighed *w)
{
    uint32_t best = PICTURE_NONE;

    for (uint32_t i = 0; i < w->count; i++) {
        if (w->all[i].there && (best == PICTURE_NONE || better(&w->all[i], &w->all[best]))) {
            best = i;
        }
    }
    return best;
}

bool api_at_home(struct api *api)
{
    struct dash_state *state = api->state;
    const char *own = api->config->region != NULL ? api->config->region : "";

    (void)pthread_mutex_lock(&state->lock);
    bool found = own[0] != '\0' && picture_region_find(state->picture, own) != PICTURE_NONE;
    (void)pthread_mutex_unlock(&state->lock);
    return found;
}

bool api_near(struct api *api, const struct api_place *place, const struct api_need *need,
              char out[static EVENT_REGION_SIZE])
{
    struct dash_state *state = api->state;
    const char *own = api->config->region != NULL ? api->config->region : "";
    struct weighed w = {.count = 0};

    (void)pthread_mutex_lock(&state->lock);
    find_runs(state, &w);
    bool from = weigh(state->picture, place, own, need, &w);
    (void)pthread_mutex_unlock(&state->lock);
    find_fits(state, need, &w);
    uint32_t best = from ? best_of(&w) : PICTURE_NONE;
    if (best != PICTURE_NONE) {
        (void)pthread_mutex_lock(&state->lock);
        (void)fly_copy_string(out, EVENT_REGION_SIZE,
                              picture_region_at(state->picture, best)->code);
        (void)pthread_mutex_unlock(&state->lock);
    }
    return best != PICTURE_NONE;
}
