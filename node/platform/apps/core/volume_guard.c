#include "node/platform/apps/core/volume_guard.h"

#include <string.h>

/* `release` may be NULL. */
static const Fly__V1__AppProcess *user_in(const Fly__V1__AppRelease *release, const char *volume)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (app_names_include(p->volumes, p->n_volumes, volume)) {
            return p;
        }
    }
    return NULL;
}

const Fly__V1__AppProcess *volume_guard_user(const Fly__V1__App *app, const char *owner,
                                             const char *volume)
{
    if (strcmp(app->owner, owner) != 0) {
        return NULL;
    }
    const Fly__V1__AppProcess *p = user_in(app->current, volume);
    return p != NULL ? p : user_in(app_target(app), volume);
}

/* --- removal --- */

const Fly__V1__App *volume_guard_app(const struct app_records *records, const char *owner,
                                     const char *volume, uint32_t slice)
{
    for (size_t i = 0; i < records->count; i++) {
        const Fly__V1__AppProcess *p = volume_guard_user(records->apps[i], owner, volume);
        if (p != NULL && (slice == 0 || p->slice == 0 || p->slice == slice)) {
            return records->apps[i];
        }
    }
    return NULL;
}

static bool has_copy_on(const Fly__V1__VolumesReply *all, uint32_t slice)
{
    for (size_t i = 0; i < all->n_volumes; i++) {
        if (all->volumes[i]->slice == slice) {
            return true;
        }
    }
    return false;
}

const Fly__V1__App *volume_guard_removal(const struct app_records *records,
                                         const Fly__V1__VolumesReply *all,
                                         const Fly__V1__HostVolume *copy)
{
    for (size_t i = 0; i < records->count; i++) {
        const Fly__V1__AppProcess *p =
            volume_guard_user(records->apps[i], copy->subject, copy->name);
        if (p != NULL && (p->slice == copy->slice || !has_copy_on(all, p->slice))) {
            return records->apps[i];
        }
    }
    return NULL;
}

/* --- sharing --- */

static bool is_external(const Fly__V1__AppRelease *release, const char *volume)
{
    return app_names_include(release->external_volumes, release->n_external_volumes, volume);
}

/* Whether the release has the volume as its own, against process `p` of another app. Between
 * programs that are not services, the host's exclusive attachment is the guard. */
static bool claims(const Fly__V1__AppRelease *release, const char *volume,
                   const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *user = user_in(release, volume);

    return user != NULL && (user->service != NULL || p->service != NULL) &&
           !is_external(release, volume);
}

static bool may_add(const struct app_records *records, const Fly__V1__App *app,
                    const Fly__V1__AppProcess *p, const char *volume, struct app_refusal *refusal)
{
    for (size_t i = 0; i < records->count; i++) {
        const Fly__V1__App *other = records->apps[i];
        if (strcmp(other->owner, app->owner) == 0 && strcmp(other->name, app->name) != 0 &&
            (claims(other->current, volume, p) || claims(app_target(other), volume, p))) {
            return app_refuse(refusal, FLY_FAILED_PRECONDITION,
                              FLY__V1__REASON__REASON_INVALID_SPEC,
                              "give the volume another name; to share its files, mark it "
                              "`external: true` in the Compose file",
                              "volume '%s' belongs to the app %s, so %s cannot mount it", volume,
                              other->name, app->name);
        }
    }
    return records->complete ||
           app_refuse(refusal, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                      "try again in a moment",
                      "this node does not know yet whether another app has volume '%s'", volume);
}

bool volume_guard_sharing(const struct app_records *records, const Fly__V1__App *app,
                          const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal)
{
    const Fly__V1__AppRelease *next = q->rollout->release;

    for (size_t i = 0; i < next->n_processes; i++) {
        const Fly__V1__AppProcess *p = next->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const char *volume = p->volumes[k];
            if (user_in(app->current, volume) == NULL && !is_external(next, volume) &&
                !may_add(records, app, p, volume, refusal)) {
                return false;
            }
        }
    }
    return true;
}

/* --- losses --- */

const Fly__V1__AppProcess *volume_guard_live_user(const Fly__V1__App *app, const char *volume)
{
    return app != NULL ? user_in(app->current, volume) : NULL;
}

bool volume_guard_relocates(const Fly__V1__App *app, const Fly__V1__AppRelease *next)
{
    for (size_t i = 0; i < next->n_processes; i++) {
        const Fly__V1__AppProcess *p = next->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const Fly__V1__AppProcess *old = volume_guard_live_user(app, p->volumes[k]);
            if (old == NULL || (old->slice != 0 && old->slice != p->slice)) {
                return true;
            }
        }
    }
    return false;
}

/* An app without its data often lets any visitor create the first account. An empty replacement
 * would also hide the loss from a restore, and the next backup would store it as the newest copy.
 */
bool volume_guard_refuse_loss(const Fly__V1__App *app, const char *volume,
                              struct app_refusal *refusal)
{
    return app_refuse(refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC, NULL,
                      "volume '%s' was lost with its host: if it has a backup, run `flyrpc backup "
                      "restore --app %s --skip-existing`, or start empty with `tar -c -T /dev/null "
                      "| flyrpc volume import %s`",
                      volume, app->name, volume);
}

bool volume_guard_losses(const struct app_view *v, const Fly__V1__App *app,
                         const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal)
{
    const Fly__V1__AppRelease *next = q->rollout->release;

    for (size_t i = 0; q->restore == NULL && i < next->n_processes; i++) {
        const Fly__V1__AppProcess *p = next->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const Fly__V1__AppProcess *old = user_in(app->current, p->volumes[k]);
            /* A deploy keeps a volume on any host whose slice was not forgotten. */
            if (old != NULL && view_host(v, old->slice)->forgotten &&
                !app_names_include(q->found_volumes, q->n_found_volumes, p->volumes[k])) {
                return volume_guard_refuse_loss(app, p->volumes[k], refusal);
            }
        }
    }
    return true;
}
