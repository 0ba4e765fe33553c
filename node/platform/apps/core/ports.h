/*
 * ports - the ports on which edges accept clients for an app, and where each leads. Pure.
 *
 * An app claims its stable port, and the ports that its current and its next release publish.
 * ports_claim.h decides whether a change may add a claim.
 */
#ifndef FLY_NODE_APPS_CORE_PORTS_H
#define FLY_NODE_APPS_CORE_PORTS_H

#include "node/platform/apps/core/record.h"
#include "proto/model/ports/published.h"

struct app_claim {
    uint16_t port;
    bool udp;
    bool stable;
    bool loopback;
};

enum { APP_CLAIMS_MAX = 2 * PUBLISHED_MAX + 1 };

/* Lists each claim once, and returns their number. A destroyed app has none. A private app keeps
 * the claim to its stable port, so that a rollback gets the same port. */
size_t app_claims(const Fly__V1__App *app, struct app_claim out[static APP_CLAIMS_MAX]);
/* Whether the release's main process has a port and is not private. `release` may be NULL. */
bool app_release_is_public(const Fly__V1__AppRelease *release);
/* Whether the current or the next release is public. */
bool app_is_public(const Fly__V1__App *app);

/* The process with this process_key; NULL: the record has none. `app` may be NULL. */
const Fly__V1__AppProcess *app_process_by_key(const Fly__V1__App *app, uint32_t key);
/* Whether visitors return to the same replica of the process. Both may be NULL. */
bool app_process_is_sticky(const Fly__V1__App *app, const Fly__V1__AppProcess *process);
/* The port to which the claim leads in a replica of the process; 0: the process does not serve it.
 */
uint16_t app_claim_target(const Fly__V1__AppProcess *process, struct app_claim claim);

#endif
