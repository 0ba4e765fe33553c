#include "node/platform/apps/records/app_access.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/access/rule.h"
#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/app_ports.h"
#include "node/platform/apps/records/apps.h"
#include "proto/model/app/app_life.h"
#include "proto/model/failover.h"
#include "proto/model/mounts.h"
#include "proto/model/run_label.h"

static struct entrance_actor actor_of(const struct gate_peer *user)
{
    return (struct entrance_actor){user->subject, (user->scopes & TOKEN_SCOPE_ADMIN) != 0};
}

static bool owns_or_administers(const struct gate_peer *user, const char *owner)
{
    return strcmp(user->subject, owner) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0;
}

/* NULL: the app does not exist, or the user may not change it. */
static const Fly__V1__App *if_shared(const Fly__V1__App *app, const struct gate_peer *user)
{
    return app_holds_name(app) && apps_may_change(app, user) ? app : NULL;
}

bool app_access_allows(const struct front *f, const struct gate_peer *user, const char *owner,
                       const char *name)
{
    return owns_or_administers(user, owner) || if_shared(apps_find(f, owner, name), user) != NULL;
}

static bool contains(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_volume(const Fly__V1__App *app, const char *name)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (contains(p->volumes, p->n_volumes, name)) {
            return true;
        }
    }
    return false;
}

static enum fly_status refuse_volume(const Fly__V1__App *app, const char *name,
                                     struct fly_error *error)
{
    return fly_error_set(error, FLY_PERMISSION_DENIED,
                         "a collaborator cannot add the volume '%s' to %s's app %s", name,
                         app->owner, app->name);
}

enum fly_status app_access_change(const struct front *f, const struct gate_peer *user,
                                  const char *name, char *const *mounts, size_t mount_count,
                                  struct fly_error *error)
{
    const Fly__V1__App *app = apps_resolve(f, user, "", name);
    char volume[VOLUME_NAME_SIZE];

    if (!app_holds_name(app) || owns_or_administers(user, app->owner)) {
        return FLY_OK;
    }
    if (!apps_may_change(app, user)) {
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             "the app %s belongs to %s, but the token belongs to %s", app->name,
                             app->owner, user->subject);
    }
    for (size_t i = 0; i < mount_count; i++) {
        (void)snprintf(volume, sizeof volume, "%.*s", (int)strcspn(mounts[i], ":"), mounts[i]);
        if (volume_name_ok(volume) && !has_volume(app, volume)) {
            return refuse_volume(app, volume, error);
        }
    }
    return FLY_OK;
}

enum fly_status app_access_public(const struct front *f, const struct gate_peer *user,
                                  const char *name, struct fly_error *error)
{
    const Fly__V1__App *app = apps_resolve(f, user, "", name);
    const struct entrance_change change = {app, ENTRANCE_ADDED, ENTRANCE_KIND(PUBLIC), ""};
    struct app_refusal why;

    return !app_holds_name(app) || app->public_ports || entrance_rule(actor_of(user), &change, &why)
               ? FLY_OK
               : fly_error_set(error, why.status, "%s", why.text);
}

enum fly_status app_access_database(const struct front *f, const struct gate_peer *user,
                                    const char *name, struct fly_error *error)
{
    const Fly__V1__App *app = apps_resolve(f, user, "", name);

    if (!app_holds_name(app) || strcmp(app->owner, user->subject) == 0) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_PERMISSION_DENIED,
                         "only %s, who owns %s, can add a database to it", app->owner, app->name);
}

bool app_access_may_grow(const struct gate_peer *user, const Fly__V1__Workload *w)
{
    bool sized = false;

    for (size_t i = 0; i < w->n_volumes; i++) {
        sized = sized || w->volumes[i]->size_bytes != 0;
    }
    return !sized || owns_or_administers(user, w->owner);
}

enum fly_status app_access_sizes(const Fly__V1__Workload *w, const Fly__V1__VolumesReply *told,
                                 struct fly_error *error)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *wanted = w->volumes[i];
        uint64_t size = 0;
        for (size_t k = 0; k < told->n_volumes; k++) {
            const Fly__V1__HostVolume *has = told->volumes[k];
            if (strcmp(has->name, wanted->name) == 0 && strcmp(has->subject, w->owner) == 0) {
                size = has->size_bytes > size ? has->size_bytes : size;
                size = has->growing_to_bytes > size ? has->growing_to_bytes : size;
            }
        }
        if (wanted->size_bytes > size && size != 0) {
            return fly_error_set(error, FLY_PERMISSION_DENIED,
                                 "a collaborator cannot grow the volume '%s' of %s", wanted->name,
                                 w->owner);
        }
        if (wanted->size_bytes > size && told->n_unreachable > 0) {
            return fly_error_set(
                error, FLY_UNAVAILABLE,
                "the size of the volume '%s' is unknown, because %s does not answer", wanted->name,
                told->unreachable[0]);
        }
    }
    return FLY_OK;
}

enum fly_status app_access_stage(const struct front *f, const struct gate_peer *user,
                                 const Fly__V1__Workload *w, struct fly_error *error)
{
    if (owns_or_administers(user, w->owner)) {
        return FLY_OK;
    }
    const Fly__V1__App *app = if_shared(apps_find(f, w->owner, w->release->app), user);
    if (app == NULL) {
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             "%s is not a collaborator of %s's app %s", user->subject, w->owner,
                             w->release->app);
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (!has_volume(app, w->volumes[i]->name)) {
            return refuse_volume(app, w->volumes[i]->name, error);
        }
    }
    struct app_refusal why;
    return entrance_rule_for_workload(actor_of(user), app, w, &why)
               ? FLY_OK
               : fly_error_set(error, why.status, "%s", why.text);
}

/* The app that a VM is a replica or a one-off run of; "": none. */
static void app_of_vm(const char *name, const char *labels, char out[static FLY_NAME_SIZE])
{
    static const char prefix[] = RUN_LABEL;

    (void)fly_copy_string(out, FLY_NAME_SIZE, failover_release(labels) != 0 ? name : "");
    for (const char *at = labels; out[0] == '\0' && *at != '\0';) {
        const size_t size = strcspn(at, ",");
        if (strncmp(at, prefix, sizeof prefix - 1) == 0) {
            (void)snprintf(out, FLY_NAME_SIZE, "%.*s", (int)(size - (sizeof prefix - 1)),
                           at + sizeof prefix - 1);
        }
        at += size + (at[size] == ',');
    }
}

static bool shares_vm(const struct front *f, const struct gate_peer *user, const char *owner,
                      const char *name, const char *labels)
{
    char app[FLY_NAME_SIZE];

    app_of_vm(name, labels, app);
    return app[0] != '\0' && if_shared(apps_find(f, owner, app), user) != NULL;
}

static bool shares_volume(const struct front *f, const struct gate_peer *user, const char *owner,
                          const char *name)
{
    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if (strcmp(app->owner, owner) == 0 && apps_may_change(app, user) &&
            (name != NULL ? has_volume(app, name) : app->current != NULL)) {
            return true;
        }
    }
    return false;
}

static void list_records(const struct front *f, struct pool *pool, struct app_records *out)
{
    const struct ports_view view = app_ports_view(f, 0, pool);

    *out = (struct app_records){view.apps, view.app_count, apps_synced(f)};
}

const struct front_sharing app_sharing = {
    .vm = shares_vm, .volume = shares_volume, .records = list_records};
