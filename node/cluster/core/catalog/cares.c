/* cares - the machines of a catalog that are cleaned, and a list of those that need care now. */
#include "node/cluster/core/catalog/catalog_parts.h"

/* The list is a ring through place 0, which zeroed memory already is. */
void catalog_set_care(struct catalog *c, struct machine *m, const struct machine_care *care)
{
    if (!m->has_care && !machine_care_given(care)) {
        return;
    }
    const uint32_t link = catalog_care_link(c, m);
    struct listed_care *own = &c->cares[link];
    const bool was_listed = catalog_care(c, m)->state != CARE_NONE;
    const bool is_listed = machine_care_state(care) != CARE_NONE;

    if (was_listed && !is_listed) {
        c->cares[own->prev].next = own->next;
        c->cares[own->next].prev = own->prev;
    } else if (is_listed && !was_listed) {
        own->prev = c->cares[0].prev;
        own->next = 0;
        c->cares[own->prev].next = link;
        c->cares[0].prev = link;
    }
    m->has_care = machine_care_given(care);
    if (m->has_care) {
        own->care = *care;
        c->cleanings_version += care->phase == CARE_WAITING;
    }
}

uint32_t catalog_care_next(const struct catalog *c, uint32_t *cursor, struct catalog_machine *out)
{
    *cursor = c->cares[*cursor].next;
    if (*cursor == 0) {
        return 0;
    }
    const struct machine *m = &c->machines[*cursor - 1];
    catalog_machine_read(c, m, out);
    return c->slices[c->shards[m->shard].slice].tag;
}

uint64_t catalog_cleanings_version(const struct catalog *c)
{
    return c->cleanings_version;
}
