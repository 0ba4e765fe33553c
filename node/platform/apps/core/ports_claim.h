/*
 * ports_claim - refuses published ports that are taken, and assigns stable ports. Pure.
 *
 * Stable ports lie outside Linux's ephemeral range and the default range of VMs: 30000 to 32767,
 * then 61000 to 65535. The search begins at a hash of the app's name, so the two sides of a
 * partition rarely assign one port twice.
 */
#ifndef FLY_NODE_APPS_CORE_PORTS_CLAIM_H
#define FLY_NODE_APPS_CORE_PORTS_CLAIM_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/ports.h"

enum {
    APP_STABLE_PORTS = 2768 + 4536,
    APP_STABLE_PROBES = 4, /* candidates that the edges check */
    APP_PROBES_MAX = PUBLISHED_MAX + APP_STABLE_PROBES,
};

struct ports_view {
    const char *cluster; /* its id: clusters on one machine choose different ports */
    /* All records, including versions that are being committed. */
    const Fly__V1__App **apps;
    size_t app_count;
    Fly__V1__PortConflict *const *conflicts; /* as the edges report them */
    size_t conflict_count;
};

/* The ports that the edges must check before `release` is deployed: those that no app claims yet.
 * `app` is the record before the change. Returns their number. */
size_t ports_to_probe(const struct ports_view *v, const Fly__V1__App *app,
                      const Fly__V1__AppRelease *release,
                      Fly__V1__PublishedPort out[static APP_PROBES_MAX]);
/* Checks the ports of the draft's rollout. False: refused. */
bool ports_check(const struct ports_view *v, const Fly__V1__App *app, struct app_refusal *refusal);
/* Gives a public app a stable port if it has none, or if an app that sorts first has the same one.
 * The port stays 0 if all are taken. */
void ports_assign(const struct ports_view *v, Fly__V1__App *app);

#endif
