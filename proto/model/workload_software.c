#include "proto/model/workload_software.h"

#include "proto/base/check.h"
#include "proto/model/container/container.h"
#include "proto/model/mounts.h"
#include "proto/model/software.h"
#include "proto/model/workload.h"

static bool names_link_owner(const Fly__V1__Workload *w)
{
    for (size_t i = 0; i < w->n_links; i++) {
        if (w->links[i]->owner[0] != '\0') {
            return true;
        }
    }
    return false;
}

uint32_t workload_software(const Fly__V1__Workload *w)
{
    const struct {
        uint32_t software;
        bool applies;
    } gates[] = {
        {SOFTWARE_ADDRESSES, w->subnet != 0 || container_sets_dns(w->container)},
        {SOFTWARE_DATA_SAFETY, w->builder != 0},
        {SOFTWARE_ENTRANCES, names_link_owner(w)},
        {SOFTWARE_WRITTEN_FILES, mounts_concern_written_files(w)},
        {SOFTWARE_PROJECT_CHOICES, workload_has_project_choices(w)},
        {SOFTWARE_PROXY_OPTIONS, w->sticky != 0},
        {SOFTWARE_SERVING, w->tmp_on_disk || (w->release != NULL && w->release->commit[0] != '\0')},
        {SOFTWARE_STOP_ORDER, w->signals_main || w->stop_first},
        {SOFTWARE_FOUND_PORT, w->finds_port != 0},
        {SOFTWARE_LEFTOVERS, w->release != NULL && w->release->untracked.len > 0},
    };
    uint32_t needed = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(gates); i++) {
        if (gates[i].applies && gates[i].software > needed) {
            needed = gates[i].software;
        }
    }
    return needed;
}
