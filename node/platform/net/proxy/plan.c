#include "node/platform/net/proxy/plan.h"

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

int plan_compare(const void *a, const void *b)
{
    const struct plan_copy *x = a;
    const struct plan_copy *y = b;
    int order = strcmp(x->name, y->name);

    order = order != 0 ? order : (x->vm > y->vm) - (x->vm < y->vm);
    order = order != 0 ? order : strcmp(x->host, y->host);
    order = order != 0 ? order : x->port - y->port;
    order = order != 0 ? order : x->http2 - y->http2;
    return order != 0 ? order : x->tls_port - y->tls_port;
}

const struct plan_entry *plan_entries(const struct plan *p, uint32_t *count)
{
    *count = p->count;
    return p->entries[p->present];
}

/* --- what is wanted --- */

/* The backend of a name, perhaps a new one; PLAN_NAMES_MAX: all are taken. */
static uint32_t backend_of(struct plan *p, const char *name)
{
    uint32_t free = p->backend_count;

    for (uint32_t i = 0; i < p->backend_count; i++) {
        if (strcmp(p->backends[i].name, name) == 0) {
            return i;
        }
        if (free == p->backend_count && p->backends[i].name[0] == '\0') {
            free = i;
        }
    }
    if (free < PLAN_NAMES_MAX) {
        p->backend_count += free == p->backend_count;
        p->backends[free] = (struct plan_backend){.wanted = false};
        (void)fly_copy_string(p->backends[free].name, sizeof p->backends[free].name, name);
    }
    return free;
}

/* The merge of what is there and what is wanted writes its result here. */
struct merge {
    struct plan_entry *out;
    uint32_t count;
};

static void keep(struct merge *m, const struct plan_entry *old)
{
    if (old->told != PLAN_NOTHING && m->count < PLAN_COPIES_MAX) {
        m->out[m->count] = *old;
        m->out[m->count++].wanted = false;
    }
}

static void want(struct plan *p, struct merge *m, const struct plan_entry *old,
                 const struct plan_copy *copy)
{
    uint32_t last = m->count > 0 ? m->count - 1 : 0;
    struct plan_entry entry = {.told = PLAN_NOTHING, .server = p->servers};

    if (old != NULL) {
        entry = *old;
        entry.again_ms = entry.told == PLAN_DRAINS && copy->healthy ? 0 : entry.again_ms;
    } else if (m->count > 0 && strcmp(m->out[last].copy.name, copy->name) == 0) {
        entry.backend = m->out[last].backend;
    } else {
        entry.backend = backend_of(p, copy->name);
    }
    if (m->count == PLAN_COPIES_MAX || entry.backend == PLAN_NAMES_MAX) {
        p->lost++;
        return;
    }
    p->servers += old == NULL;
    entry.copy = *copy;
    entry.wanted = true;
    p->backends[entry.backend].wanted = true;
    memcpy(p->backends[entry.backend].subject, copy->subject, sizeof copy->subject);
    m->out[m->count++] = entry;
}

/* Those that neither a copy nor the map needs are free for other names. */
static void free_backends(struct plan *p, const struct merge *m)
{
    bool used[PLAN_NAMES_MAX] = {false};

    for (uint32_t i = 0; i < m->count; i++) {
        used[m->out[i].backend] = true;
    }
    for (uint32_t i = 0; i < p->backend_count; i++) {
        if (!used[i] && !p->backends[i].mapped) {
            p->backends[i].name[0] = '\0';
        }
    }
}

void plan_want(struct plan *p, const struct plan_copy *copies, uint32_t count)
{
    const struct plan_entry *old = p->entries[p->present];
    struct merge m = {.out = p->entries[1 - p->present]};
    uint32_t i = 0;

    p->lost = 0;
    for (uint32_t k = 0; k < p->backend_count; k++) {
        p->backends[k].wanted = false;
    }
    for (uint32_t k = 0; k < count; k++) {
        while (i < p->count && plan_compare(&old[i].copy, &copies[k]) < 0) {
            keep(&m, &old[i++]);
        }
        bool known = i < p->count && plan_compare(&old[i].copy, &copies[k]) == 0;
        want(p, &m, known ? &old[i++] : NULL, &copies[k]);
    }
    while (i < p->count) {
        keep(&m, &old[i++]);
    }
    free_backends(p, &m);
    p->present = 1 - p->present;
    p->count = m.count;
}

/* --- what HAProxy was told --- */

static bool should_serve(const struct plan_entry *e)
{
    return e->wanted && e->copy.healthy;
}

void plan_begin(struct plan *p)
{
    struct plan_entry *entries = p->entries[p->present];
    struct merge m = {.out = entries};

    for (uint32_t i = 0; i < p->count; i++) {
        if (entries[i].wanted) {
            struct plan_entry *e = &entries[m.count++];
            *e = entries[i];
            e->told = should_serve(e) ? PLAN_SERVES : PLAN_NOTHING;
            e->server = p->servers++;
            e->again_ms = 0;
        }
    }
    p->count = m.count;
    for (uint32_t i = 0; i < p->backend_count; i++) {
        p->backends[i].mapped = p->backends[i].wanted;
        p->backends[i].again_ms = 0;
    }
    free_backends(p, &m);
}

/* The step that a copy lacks, if it lacks one. */
static bool copy_step(const struct plan_entry *e, struct plan_step *out)
{
    static const enum plan_action actions[][2] = {
        [PLAN_SERVES] = {PLAN_DRAIN, PLAN_DRAIN},
        [PLAN_DRAINS] = {PLAN_REMOVE, PLAN_RESUME},
        [PLAN_NOTHING] = {PLAN_ADD, PLAN_ADD},
    };
    bool serve = should_serve(e);

    *out = (struct plan_step){.action = actions[e->told][serve],
                              .backend = e->backend,
                              .server = e->server,
                              .copy = e->copy};
    return e->told == PLAN_DRAINS || serve != (e->told == PLAN_SERVES);
}

static bool is_time(int64_t at_ms, int64_t now_ms, int64_t *due_ms)
{
    if (at_ms > now_ms && (*due_ms < 0 || at_ms < *due_ms)) {
        *due_ms = at_ms;
    }
    return at_ms <= now_ms;
}

enum { RANK_FIRST, RANK_COMES, RANK_GOES, RANK_NONE };

static int rank_of(const struct plan *p, const struct plan_step *s)
{
    if (s->action == PLAN_ADD || s->action == PLAN_RESUME) {
        return RANK_COMES;
    }
    bool lost = strcmp(s->copy.subject, p->backends[s->backend].subject) != 0;
    return s->action == PLAN_DRAIN && lost ? RANK_FIRST : RANK_GOES;
}

/* Copies first: a new name is mapped when somebody answers. */
bool plan_next(const struct plan *p, int64_t now_ms, struct plan_step *out, int64_t *due_ms)
{
    const struct plan_entry *entries = p->entries[p->present];
    int rank = RANK_NONE;
    struct plan_step step;

    *due_ms = -1;
    for (uint32_t i = 0; i < p->count && rank != RANK_FIRST; i++) {
        if (copy_step(&entries[i], &step) && is_time(entries[i].again_ms, now_ms, due_ms) &&
            rank_of(p, &step) < rank) {
            rank = rank_of(p, &step);
            *out = step;
            out->entry = i;
        }
    }
    if (rank != RANK_NONE) {
        return true;
    }
    for (uint32_t i = 0; i < p->backend_count; i++) {
        const struct plan_backend *b = &p->backends[i];
        if (b->wanted != b->mapped && is_time(b->again_ms, now_ms, due_ms)) {
            *out = (struct plan_step){.action = b->wanted ? PLAN_MAP : PLAN_UNMAP, .backend = i};
            memcpy(out->copy.name, b->name, sizeof out->copy.name);
            return true;
        }
    }
    return false;
}

void plan_did(struct plan *p, const struct plan_step *step, bool done, int64_t now_ms)
{
    struct plan_entry *e = &p->entries[p->present][step->entry];
    struct plan_backend *b = &p->backends[step->backend];

    if (step->action == PLAN_MAP || step->action == PLAN_UNMAP) {
        b->mapped = done ? step->action == PLAN_MAP : b->mapped;
        b->again_ms = done ? 0 : now_ms + PLAN_AGAIN_MS;
        return;
    }
    e->again_ms = done && step->action != PLAN_DRAIN ? 0 : now_ms + PLAN_AGAIN_MS;
    if (done && step->action == PLAN_REMOVE) {
        e->told = PLAN_NOTHING;
    } else if (done) {
        e->told = step->action == PLAN_DRAIN ? PLAN_DRAINS : PLAN_SERVES;
    }
    if (done ? step->action == PLAN_REMOVE : step->action == PLAN_ADD) {
        e->server = p->servers++; /* it may be there after all */
    }
}
