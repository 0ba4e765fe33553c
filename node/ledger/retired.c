#include "node/ledger/retired.h"

#include "node/ledger/ledger_sync.h"
#include "node/server/handler.h"

const struct ledger_entry *front_ledger_retirement(const struct front *f, uint32_t slice)
{
    const struct ledger_entry *e = ledger_find(front_ledger(f), LEDGER_PEER_GONE, slice, "");

    return e != NULL && (e->flags & LEDGER_RETIRED) != 0 ? e : NULL;
}

static bool lacks_node(const struct front *f, uint32_t slice)
{
    const struct stream *st = streams_find(f->config.streams, slice);

    return st != NULL && !st->forgotten && slice != f->config.tag &&
           directory_host(f->config.directory, slice) == NULL;
}

/* A node that was never revoked may return to its slice, and then nobody stands in. */
bool front_ledger_is_retired(const struct front *f, uint32_t slice)
{
    return front_ledger_retirement(f, slice) != NULL && lacks_node(f, slice);
}

bool front_ledger_is_left_behind(const struct front *f, uint32_t slice, bool is_expected)
{
    const bool is_retired = front_ledger_retirement(f, slice) != NULL;
    const bool is_gone = ledger_find(front_ledger(f), LEDGER_PEER_GONE, slice, "") != NULL;
    struct catalog_machine m;

    if (!lacks_node(f, slice) || !streams_complete(f->config.streams) ||
        (is_expected && !is_gone)) {
        return false;
    }
    for (uint64_t at = 0; catalog_machine_next(f->config.catalog, slice, &at, &m);) {
        if (!is_retired || m.withheld) {
            return true;
        }
    }
    /* Releases before 0.18.0 emptied the first slice without an entry in the ledger. */
    return !is_gone && slice != f->config.root_tag;
}
