#include "node/line/core/demand.h"

#include <string.h>

#include "proto/model/machine.h"
#include "proto/model/machine_labels.h"

enum { UNWANTED = REGION_LIST_MAX + 1 };

/* The machine's position among the candidates, or else that of its region in the list. */
static uint32_t order_of(const struct line_demand *d, const struct line_machine *m)
{
    uint32_t order = 0;

    while (order < d->region_count && strcmp(d->regions[order], m->machine.region) != 0) {
        order++;
    }
    if (order == d->region_count &&
        !(d->any_region && (m->region_open || d->candidate_count > 0))) {
        return UNWANTED;
    }
    for (uint32_t i = 0; i < d->candidate_count; i++) {
        if (strcmp(d->candidates[i], m->machine.name) == 0) {
            return i;
        }
    }
    return d->candidate_count > 0 ? UNWANTED : order;
}

static uint64_t fits_on(const struct line_demand *d, const struct catalog_machine *m,
                        const struct catalog_host *host)
{
    struct placing_spec spec = d->spec;

    spec.arch = d->arch[0] != '\0' ? d->arch : NULL;
    const uint64_t fits = catalog_machine_fits(m, host, &spec);
    const uint64_t most = d->one_each ? 1 : d->count;
    return fits < most ? fits : most;
}

uint64_t demand_capacity(const struct line_demand *d, const struct line_machine *m)
{
    if (order_of(d, m) == UNWANTED ||
        !where_matches(d->where, m->machine.labels, m->machine.name)) {
        return 0;
    }
    struct catalog_machine empty = m->machine;

    catalog_machine_vacate(&empty);
    empty.cordoned = false;
    empty.withheld = false;
    if (m->host == NULL) {
        return fits_on(d, &empty, NULL);
    }
    Fly__V1__Host facts = *m->host->facts;
    struct catalog_host host = *m->host;

    facts.memory_free_bytes = UINT64_MAX;
    host.facts = &facts;
    return fits_on(d, &empty, &host);
}

uint64_t demand_fits(const struct line_demand *d, const struct line_machine *m)
{
    return m->closed ? 0 : fits_on(d, &m->machine, m->host);
}

uint64_t demand_preference(const struct line_demand *d, const struct line_machine *m)
{
    const uint64_t spare = d->spec.runs || m->host == NULL || !m->host->runs;
    const uint32_t millicores = (uint32_t)MILLICORES_FREE(&m->machine);

    return (uint64_t)(UNWANTED - order_of(d, m)) << 33 | spare << 32 |
           (packing_takes_least(d->spec.packing, d->spec.whole) ? UINT32_MAX - millicores
                                                                : millicores);
}

bool demand_takes_candidates(const struct line_demand *d)
{
    return d->count == 1 || d->candidate_count > 0 || d->spec.whole ||
           (d->spec.packing == PACKING_NONE && !d->spec.runs);
}
