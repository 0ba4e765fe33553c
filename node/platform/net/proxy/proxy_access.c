#include "node/platform/net/proxy/proxy_access.h"

#include <string.h>
#include <unistd.h>

#include "proto/base/log.h"
#include "proto/model/vmid.h"

void proxy_access_ask(const struct proxy_access *access, Fly__V1__NetworkPlan *plan)
{
    plan->has_proxy = access->wanted;
    plan->proxy_user = geteuid();
    plan->proxy_web_caller = access->web_caller;
}

void proxy_access_take(struct proxy_access *access, const Fly__V1__NetworkReport *report)
{
    const bool blocked = report->proxy_obstacle[0] != '\0';
    struct private_set old_keepers = {0};

    access->checking = report->proxy_checking;
    if (report->proxy_checking && report->proxy_subnet == 0 && !blocked) {
        return; /* a new agent has no result yet */
    }
    for (size_t i = 0; i < report->n_old_keepers; i++) {
        private_set_add(&old_keepers, report->old_keepers[i]);
    }
    if (blocked && !access->warned) {
        fly_log_warn("network.proxy_relayed", F_STR("reason", report->proxy_obstacle),
                     F_STR("effect", "requests take a slower path, through keepers and nodes"));
    }
    access->warned = blocked;
    if (!access->known || access->subnet != report->proxy_subnet ||
        memcmp(&access->old_keepers, &old_keepers, sizeof old_keepers) != 0) {
        access->known = true;
        access->subnet = report->proxy_subnet;
        access->old_keepers = old_keepers;
        access->version++;
    }
}

void proxy_access_rest(struct proxy_access *access)
{
    if (!access->known) {
        access->known = true;
        access->version++;
    }
}

uint32_t proxy_access_address(const struct proxy_access *access, uint64_t vm)
{
    const uint32_t address = private_address(vm);

    return access != NULL && access->subnet != 0 && vmid_tag(vm) == access->tag &&
                   !private_set_has(&access->old_keepers, address)
               ? access->subnet + (address - PRIVATE_SUBNET)
               : 0;
}
