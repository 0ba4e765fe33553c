/* carrier_hosts - the list of other hosts, and what the rest of the node asks about them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/net/private/carrier_parts.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum { FAULT_MS = 15000 }; /* without a connection to a live host, before `doctor` says so */

static struct peer_host *find(const struct carrier *c, uint32_t slice)
{
    struct peer_host *host = c->hosts;

    while (host != NULL && host->slice != slice) {
        host = host->next;
    }
    return host;
}

struct peer_host *carrier_host(struct carrier *c, uint32_t slice)
{
    struct peer_host *host = find(c, slice);

    if (host == NULL) {
        host = malloc(sizeof *host);
        FLY_CHECK(host != NULL);
        *host = (struct peer_host){.next = c->hosts, .slice = slice};
        c->hosts = host;
    }
    return host;
}

const struct gossip_member *carrier_member(const struct carrier *c, uint32_t slice)
{
    return directory_host(c->config.node->directory, slice);
}

void carrier_learn(struct carrier *c)
{
    const struct owners *owners = c->config.owners;

    c->routes_sent = false;
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        host->has_replicas = false;
    }
    for (size_t i = 0; i < owners->count && c->process != NULL; i++) {
        const uint32_t slice = vmid_tag(owners->list[i].vm.id);
        if (slice != c->config.node->tag) {
            carrier_host(c, slice)->has_replicas = true;
        }
    }
}

bool carrier_is_lost(const struct carrier *c, uint32_t tag)
{
    const struct peer_host *host = find(c, tag);

    return host == NULL || host->lost;
}

bool carrier_is_linked(const struct carrier *c, uint32_t tag)
{
    const struct peer_host *host = find(c, tag);

    return host != NULL && host->link == CARRIER_LINKED;
}

void carrier_describe_fault(const struct carrier *c, int64_t now_ms, char *out, size_t size)
{
    out[0] = '\0';
    for (const struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        const struct gossip_member *member = carrier_member(c, host->slice);
        if (member != NULL && host->unlinked_ms != 0 && now_ms - host->unlinked_ms >= FAULT_MS) {
            (void)snprintf(out, size, "%s: %s", member->credential.name,
                           host->error != 0 ? strerror(host->error) : "no connection");
            return;
        }
    }
}
