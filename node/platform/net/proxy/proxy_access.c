#include "node/platform/net/proxy/proxy_access.h"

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

    access->checking = report->proxy_checking;
    if (report->proxy_checking && report->proxy_subnet == 0 && !blocked) {
        return; /* a new agent has no result yet */
    }
    if (blocked && !access->warned) {
        fly_log_warn("network.proxy_relayed", F_STR("reason", report->proxy_obstacle),
                     F_STR("effect", "requests take a slower path, through keepers and nodes"));
    }
    access->warned = blocked;
    if (!access->known || access->subnet != report->proxy_subnet) {
        access->known = true;
        access->subnet = report->proxy_subnet;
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

    return access != NULL && access->subnet != 0 && vmid_tag(vm) == access->tag
               ? access->subnet + (address - PRIVATE_SUBNET)
               : 0;
}
