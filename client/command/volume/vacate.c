#include "client/command/volume/vacate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/standby/group.h"
#include "client/cli/machine_list.h"
#include "client/cli/say.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/standby.rpc.h"

/* A node and its machine may have different names. */
struct host {
    const char *name;
    uint32_t slice; /* 0: no node or machine has that name */
};

static int find_host(struct command *command, struct host *host)
{
    struct machine_list list = {0};
    const int code = machine_list_fetch(command, "", host->name, 0, &list);

    for (size_t i = 0; code == EXIT_DONE && i < list.count; i++) {
        if (strcmp(list.machines[i]->name, host->name) == 0) {
            host->slice = (uint32_t)strtoul(list.machines[i]->slice, NULL, 16);
        }
    }
    machine_list_fini(&list);
    return code;
}

static bool has_primary(const struct host *host, const Fly__V1__VolumeGroup *g)
{
    return g->reachable && (g->slice == host->slice || strcmp(g->machine, host->name) == 0);
}

static bool has_standby(const struct host *host, const Fly__V1__VolumeGroup *g)
{
    return g->interval_ms != 0 && (strcmp(g->standby_machine, host->name) == 0 ||
                                   (g->standby != NULL && g->standby->slice == host->slice));
}

static int conclude(struct group_view *view, int code, char why[static RPC_TEXT_SIZE])
{
    why[0] = '\0';
    if (view->why[0] != '\0') {
        (void)snprintf(why, RPC_TEXT_SIZE, "volume '%.63s': %.170s", view->volume, view->why);
    }
    group_view_fini(view);
    return why[0] != '\0' && code != EXIT_INTERRUPTED ? EXIT_DONE : code;
}

int vacate_volume(struct command *command, const char *owner, const char *volume, uint32_t slice,
                  char why[static RPC_TEXT_SIZE])
{
    struct group_view view = {.command = command, .volume = volume, .owner = owner};
    Fly__V1__StandbyChange change = FLY__V1__STANDBY_CHANGE__INIT;
    int code = group_read(&view);

    change.action = FLY__V1__STANDBY_ACTION__STANDBY_ACTION_MOVE;
    if (code == EXIT_DONE && view.group->slice == slice) {
        command_step(command, "move_volume", volume, "moving volume '%.63s' of %.63s", volume,
                     view.group->app);
        group_say_snapshots(&view);
        view.accepted_epoch = view.group->epoch;
        code = strcmp(view.group->state, "moving") == 0 ? EXIT_DONE : group_change(&view, &change);
        code = code == EXIT_DONE ? group_await_primary(&view, view.accepted_epoch) : code;
    }
    return conclude(&view, code, why);
}

/* The cluster chooses another host, since the present one is cordoned. */
static int vacate_standby(struct command *command, const Fly__V1__VolumeGroup *g,
                          const struct host *host, char why[static RPC_TEXT_SIZE])
{
    struct group_view view = {.command = command, .volume = g->volumes[0], .owner = g->owner};
    Fly__V1__StandbyChange change = FLY__V1__STANDBY_CHANGE__INIT;
    int code = group_read(&view);

    change.action = FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON;
    if (code == EXIT_DONE && has_standby(host, view.group)) {
        command_step(command, "move_standby", view.volume, "moving the standby of volume '%.63s'",
                     view.volume);
        code = group_change(&view, &change);
        code = code == EXIT_DONE ? group_await_standby(&view) : code;
    }
    return conclude(&view, code, why);
}

int vacate_host(struct command *command, const char *name, uint32_t slice, bool *stays)
{
    struct host host = {.name = name, .slice = slice};
    const Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char why[RPC_TEXT_SIZE] = "";
    const enum fly_status status = session_call_again(
        &command->session, &rpc_standby_list, &request.base, command->timeout_ms, &reply, &failure);
    int code = status == FLY_OK ? EXIT_DONE : command_fail(command, &failure);
    const Fly__V1__ListStandbysReply *list = (const Fly__V1__ListStandbysReply *)reply.message;

    code = status == FLY_OK && list->n_groups > 0 ? find_host(command, &host) : code;
    for (size_t i = 0; status == FLY_OK && code == EXIT_DONE && i < list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        const bool primary = has_primary(&host, g);
        why[0] = '\0';
        if (primary) {
            code = vacate_volume(command, g->owner, g->volumes[0], g->slice, why);
        }
        if (code == EXIT_DONE && why[0] == '\0' && (primary || has_standby(&host, g))) {
            code = vacate_standby(command, g, &host, why);
        }
        if (why[0] != '\0') {
            command_say(command, "%s", why);
            *stays = true;
        }
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

static void say_volume_stays(const struct command *command, const Fly__V1__HostVolume *v)
{
    if (v->n_apps > 0 || v->vm[0] != '\0') {
        command_say(command, "volume '%.63s' of %.63s stays on %.63s, with the %s %.63s", v->name,
                    v->subject, v->machine, v->n_apps > 0 ? "app" : "VM",
                    v->n_apps > 0 ? v->apps[0] : v->vm_name);
    } else {
        command_say(command,
                    "volume '%.63s' of %.63s stays on %.63s, because no app mounts it: move it "
                    "with `flyrpc volume export` and `import`, or remove it",
                    v->name, v->subject, v->machine);
    }
}

int vacate_name_volumes(struct command *command, const char *name, uint32_t slice, bool *stays)
{
    const Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (command_call(command, &rpc_edge_volumes, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__VolumesReply *list = (const Fly__V1__VolumesReply *)reply.message;
        for (size_t i = 0; i < list->n_volumes; i++) {
            const Fly__V1__HostVolume *v = list->volumes[i];
            if (v->slice == slice || strcmp(v->machine, name) == 0) {
                say_volume_stays(command, v);
                *stays = *stays || v->n_apps > 0 || v->vm[0] != '\0';
            }
        }
        for (size_t i = 0; i < list->n_unreachable; i++) {
            command_say(command, "host %.63s does not answer, so its volumes are unknown",
                        list->unreachable[i]);
            *stays = *stays || strcmp(list->unreachable[i], name) == 0;
        }
    }
    rpc_reply_fini(&reply);
    return code;
}
