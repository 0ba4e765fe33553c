#include "node/cluster/core/catalog/duplicate.h"

#include "node/cluster/core/catalog/catalog_parts.h"

enum { COPIES_MAX = 16 };

struct rivals {
    uint32_t slice; /* one of them */
    bool stronger;
    bool allocates; /* one has VMs, or may get some */
};

/* False while either founding time is unknown. */
static bool is_older(const struct catalog *c, uint32_t a, uint32_t b)
{
    const int64_t a_ms = catalog_slice_founded_ms(c, a);
    const int64_t b_ms = catalog_slice_founded_ms(c, b);

    return a_ms != 0 && b_ms != 0 && (a_ms != b_ms ? a_ms < b_ms : a < b);
}

static int strength(bool has_vms, bool cordoned)
{
    return has_vms ? 2 : cordoned ? 0 : 1;
}

static void add_rival(const struct duplicate_view *view, const struct duplicate_machine *own,
                      struct duplicate_alias copy, struct rivals *rivals)
{
    const struct machine *m = catalog_machine_find(view->catalog, copy.slice, copy.name);

    if (m == NULL) {
        return;
    }
    const bool has_vms = m->memory_free_bytes < m->memory_bytes; /* every VM reserves some */
    const bool older = is_older(view->catalog, copy.slice, view->slice);
    const int lead = strength(has_vms, m->cordoned) - strength(own->has_vms, own->cordoned);
    rivals->slice = copy.slice;
    rivals->stronger |= lead > 0 || (lead == 0 && older);
    /* Of two open copies, the older slice's stays open. */
    rivals->allocates |= has_vms || (older && !m->cordoned);
}

static struct rivals find_rivals(const struct duplicate_view *view,
                                 const struct duplicate_machine *own)
{
    uint32_t slices[COPIES_MAX];
    const uint32_t count = catalog_machine_slices(view->catalog, own->name, slices, COPIES_MAX);
    struct rivals rivals = {.slice = 0};

    for (uint32_t i = 0; i < count; i++) {
        if (slices[i] != view->slice) {
            add_rival(view, own, (struct duplicate_alias){slices[i], own->name}, &rivals);
        }
    }
    /* Two names that are both in this slice already share the machine's size. */
    for (uint32_t i = 0; i < own->alias_count; i++) {
        if (own->aliases[i].slice != view->slice || !own->present) {
            add_rival(view, own, own->aliases[i], &rivals);
        }
    }
    return rivals;
}

static enum duplicate_action choose(const struct duplicate_view *view,
                                    const struct duplicate_machine *m, struct rivals rivals)
{
    if (!m->present) {
        return rivals.slice == 0 && view->heard ? DUPLICATE_BID : DUPLICATE_WAIT;
    }
    if (!m->has_vms && !m->permanent && (m->dropped || rivals.stronger)) {
        return DUPLICATE_REMOVE;
    }
    if (!m->cordoned) {
        return rivals.allocates || m->must_close ? DUPLICATE_CORDON : DUPLICATE_KEEP;
    }
    if (!m->wanted_open) {
        return DUPLICATE_KEEP;
    }
    return rivals.slice == 0 && (view->fresh || m->was_open) ? DUPLICATE_OPEN : DUPLICATE_WAIT;
}

struct duplicate_verdict duplicate_decide(const struct duplicate_view *view,
                                          const struct duplicate_machine *m)
{
    const struct rivals rivals = find_rivals(view, m);

    return (struct duplicate_verdict){choose(view, m, rivals), rivals.slice};
}
