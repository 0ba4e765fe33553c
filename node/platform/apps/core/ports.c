#include "node/platform/apps/core/ports.h"

#include "proto/model/ports/process_key.h"

static size_t add_claim(struct app_claim *claims, size_t count, struct app_claim claim)
{
    for (size_t i = 0; i < count; i++) {
        if (claims[i].port == claim.port && claims[i].udp == claim.udp) {
            return count;
        }
    }
    if (count == APP_CLAIMS_MAX) {
        return count;
    }
    claims[count] = claim;
    return count + 1;
}

static size_t add_release(struct app_claim *claims, size_t count,
                          const Fly__V1__AppRelease *release)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_publish; k++) {
            const struct app_claim claim = {(uint16_t)p->publish[k]->port, p->publish[k]->udp,
                                            false, p->publish[k]->loopback};
            count = published_valid(p->publish[k]) ? add_claim(claims, count, claim) : count;
        }
    }
    return count;
}

size_t app_claims(const Fly__V1__App *app, struct app_claim out[static APP_CLAIMS_MAX])
{
    size_t count = 0;

    if (!app_has_release(app)) {
        return 0;
    }
    if (app->port != 0 && app->port <= UINT16_MAX) {
        out[count++] = (struct app_claim){.port = (uint16_t)app->port, .stable = true};
    }
    count = add_release(out, count, app->current);
    return add_release(out, count, app->rollout != NULL ? app->rollout->release : NULL);
}

bool app_release_is_public(const Fly__V1__AppRelease *release)
{
    return release != NULL && release->n_processes > 0 && release->processes[0]->web &&
           !release->processes[0]->unpublished;
}

bool app_is_public(const Fly__V1__App *app)
{
    return app_release_is_public(app->current) || app_release_is_public(app_target(app));
}

static const Fly__V1__AppProcess *find_key(const Fly__V1__AppRelease *release, uint32_t key)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (process_key_of(p->release, p->digest) == key) {
            return p;
        }
    }
    return NULL;
}

const Fly__V1__AppProcess *app_process_by_key(const Fly__V1__App *app, uint32_t key)
{
    const Fly__V1__AppProcess *p = app != NULL ? find_key(app->current, key) : NULL;

    return p != NULL || app == NULL ? p : find_key(app_target(app), key);
}

/* Only a Compose service has settings of its own. Other processes follow the main one. */
bool app_process_is_sticky(const Fly__V1__App *app, const Fly__V1__AppProcess *process)
{
    if (app == NULL || process == NULL) {
        return false;
    }
    return process->sticky ||
           (process->service == NULL && app->current != NULL && app->current->processes[0]->sticky);
}

uint16_t app_claim_target(const Fly__V1__AppProcess *process, struct app_claim claim)
{
    if (process->unpublished && !claim.loopback) {
        return 0;
    }
    if (claim.stable) {
        return process->web ? (uint16_t)process->port : 0;
    }
    for (size_t i = 0; i < process->n_publish; i++) {
        const Fly__V1__PublishedPort *port = process->publish[i];
        if (port->port == claim.port && (port->udp != 0) == claim.udp &&
            (claim.loopback || !port->loopback)) {
            return (uint16_t)port->target;
        }
    }
    return 0;
}
