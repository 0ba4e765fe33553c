#include "client/command/volume/listing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/command/volume/stranded.h"
#include "client/lib/app_output/old_copy.h"
#include "client/lib/app_output/shape_standby.h"
#include "client/lib/output/progress.h"
#include "fly/v1/standby.rpc.h"
#include "proto/base/check.h"

static bool is_notable(const Fly__V1__VolumeGroup *g)
{
    return g->standby_machine[0] != '\0' || g->n_others > 0;
}

static bool is_listed(const Fly__V1__VolumesReply *told, const Fly__V1__VolumeGroup *g,
                      const char *name)
{
    for (size_t i = 0; i < told->n_volumes; i++) {
        const Fly__V1__HostVolume *v = told->volumes[i];
        if (strcmp(v->name, name) == 0 && strcmp(v->subject, g->owner) == 0 &&
            v->slice == g->slice) {
            return true;
        }
    }
    return false;
}

static void add_absent(struct standby_listing *listing, const Fly__V1__VolumesReply *told)
{
    const Fly__V1__ListStandbysReply *list = listing->list;
    size_t count = 0;

    for (size_t i = 0; i < list->n_groups; i++) {
        count += list->groups[i]->n_volumes;
    }
    listing->absent = calloc(count + 1, sizeof listing->absent[0]);
    listing->pointers = (Fly__V1__HostVolume **)calloc(told->n_volumes + count + 1, sizeof(void *));
    FLY_CHECK(listing->absent != NULL && listing->pointers != NULL);
    for (size_t i = 0; i < told->n_volumes; i++) {
        listing->pointers[i] = told->volumes[i];
    }
    listing->volumes.volumes = listing->pointers;
    count = 0;
    for (size_t i = 0; i < list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        for (size_t k = 0; g->standby_machine[0] != '\0' && k < g->n_volumes; k++) {
            if (!is_listed(told, g, g->volumes[k])) {
                Fly__V1__HostVolume *v = &listing->absent[count++];
                fly__v1__host_volume__init(v);
                v->name = g->volumes[k];
                v->subject = g->owner;
                v->machine = g->machine;
                v->slice = g->slice;
                listing->pointers[listing->volumes.n_volumes++] = v;
            }
        }
    }
}

const Fly__V1__VolumesReply *standby_listing_read(struct standby_listing *listing,
                                                  struct command *command, const char *owner,
                                                  const Fly__V1__VolumesReply *told)
{
    Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct failure failure = {0};

    *listing = (struct standby_listing){.volumes = *told};
    request.owner = (char *)(uintptr_t)owner;
    const enum fly_status status =
        session_call_again(&command->session, &rpc_standby_list, &request.base, command->timeout_ms,
                           &listing->reply, &failure);
    if (status == FLY_OK) {
        listing->list = (const Fly__V1__ListStandbysReply *)listing->reply.message;
        add_absent(listing, told);
    } else {
        command_say(command, "standbys are not shown: %s", failure.message);
    }
    failure_fini(&failure);
    return &listing->volumes;
}

void standby_listing_fini(struct standby_listing *listing)
{
    rpc_reply_fini(&listing->reply);
    free(listing->absent);
    free((void *)listing->pointers);
}

static const Fly__V1__VolumeGroup *group_of(const struct standby_listing *listing,
                                            const Fly__V1__HostVolume *volume)
{
    for (size_t i = 0; listing->list != NULL && i < listing->list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = listing->list->groups[i];
        for (size_t k = 0; is_notable(g) && g->slice == volume->slice && k < g->n_volumes; k++) {
            if (strcmp(g->volumes[k], volume->name) == 0 &&
                strcmp(g->owner, volume->subject) == 0) {
                return g;
            }
        }
    }
    return NULL;
}

const char *standby_listing_cell(const struct standby_listing *listing,
                                 const Fly__V1__HostVolume *volume,
                                 char out[static STANDBY_CELL_SIZE])
{
    const Fly__V1__VolumeGroup *g = group_of(listing, volume);
    char age[COMMAND_AGE_TEXT];

    out[0] = '\0';
    if (g == NULL || g->standby_machine[0] == '\0') {
        return out;
    }
    const bool is_stale = g->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_STALE;
    if (g->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_CURRENT &&
        strcmp(g->state, "current") == 0) {
        (void)snprintf(out, STANDBY_CELL_SIZE, "%.63s, synchronous", g->standby_machine);
    } else if (g->standby != NULL && g->standby->time_ms != 0) {
        const char *state = is_stale && strcmp(g->state, "behind") == 0 ? "stale" : g->state;
        const bool current = strcmp(g->state, "current") == 0;
        command_age_text((uint64_t)g->standby->age_ms, age);
        (void)snprintf(out, STANDBY_CELL_SIZE, "%.63s, %.16s old%s%.16s", g->standby_machine, age,
                       current ? "" : ", ", current ? "" : state);
    } else if (strcmp(g->state, "unknown") == 0) {
        (void)snprintf(out, STANDBY_CELL_SIZE, "%.63s, unreachable%s", g->standby_machine,
                       is_stale ? ", stale" : "");
    } else {
        (void)snprintf(out, STANDBY_CELL_SIZE, "%.63s, %.16s (%u%%)", g->standby_machine, g->state,
                       g->standby != NULL ? g->standby->percent : 0);
    }
    return out;
}

json_t *standby_listing_shape(const struct standby_listing *listing,
                              const Fly__V1__HostVolume *volume, json_t *object)
{
    const Fly__V1__VolumeGroup *g = group_of(listing, volume);

    (void)json_object_set_new(object, "standby", g != NULL ? shape_volume_group(g) : json_null());
    (void)json_object_set_new(
        object, "stranded_snapshots",
        shape_stranded_snapshots(listing->list, volume->subject, volume->name));
    return object;
}

void standby_listing_notes(const struct standby_listing *listing, const struct command *command)
{
    char size[PROGRESS_SIZE_TEXT];
    char age[COMMAND_AGE_TEXT];
    char lead[OLD_COPY_TEXT_SIZE];

    for (size_t i = 0; listing->list != NULL && i < listing->list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = listing->list->groups[i];
        if (g->cause[0] != '\0') {
            command_say(command, "volume '%.63s': %.240s", g->volumes[0], g->cause);
        } else if (!g->reachable && g->standby != NULL && g->standby->time_ms != 0 &&
                   g->failover_armed) {
            command_say(command,
                        "volume '%.63s': host %.63s is unreachable; `flyrpc doctor` says "
                        "whether the failover needs you",
                        g->volumes[0], g->machine);
        } else if (!g->reachable && g->standby != NULL && g->standby->time_ms != 0) {
            command_say(command,
                        "volume '%.63s': host %.63s is unreachable; see `flyrpc volume promote`",
                        g->volumes[0], g->machine);
        }
        for (size_t k = 0; k < g->n_others; k++) {
            const Fly__V1__VolumeCopy *copy = g->others[k];
            progress_size_text(copy->size_bytes, size);
            command_age_text((uint64_t)copy->age_ms, age);
            if (copy->old && copy->size_bytes != 0) {
                command_say(command,
                            "%.63s keeps an old copy of volume '%.63s' (%s, set aside %s ago): "
                            "%s`flyrpc volume remove %.63s --old` moves it to the trash, from "
                            "which you can restore it as a new volume",
                            copy->machine, g->volumes[0], size, age,
                            copy->expires_ms != 0 ? "it expires after a week, or " : "",
                            g->volumes[0]);
                if (old_copy_describe(copy, lead)[0] != '\0') {
                    command_say(command, "%sthat copy %s",
                                old_copy_needs_owner(copy) ? "warning: " : "", lead);
                }
            } else if (!copy->old && g->standby_machine[0] == '\0') {
                command_say(command,
                            "%.63s still has a former standby of volume '%.63s' (%s): "
                            "`flyrpc volume remove %.63s --old` removes it",
                            copy->machine, g->volumes[0], size, g->volumes[0]);
            }
        }
    }
    if (listing->list != NULL) {
        stranded_say(command, listing->list);
    }
}
