#include "node/cluster_file/team_rows.h"

#include <string.h>

#include "node/server/version_gate.h"

/* A host obeys no row. */
static bool is_host(const struct front *f, const struct inventory_machine *row)
{
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(f->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(hosts[i].machine, row->name) == 0) {
            return true;
        }
    }
    return false;
}

bool team_rows_check(const struct front *f, struct rpc_call *call, const struct inventory *next)
{
    for (size_t i = 0; i < next->machine_count; i++) {
        const struct inventory_machine *row = &next->machines[i];
        if (row->teams[0] == '\0') {
            continue;
        }
        if (!front_requires(f, call, CHANGE_TEAMS)) {
            return false;
        }
        if (!next->of_backup && is_host(f, row)) {
            front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false,
                            "empty the cell, or rename the row",
                            "%.100s:%u: machine %s cannot have teams, because it is a host",
                            next->file, row->line, row->name);
            return false;
        }
    }
    return true;
}
