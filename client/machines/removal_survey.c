#include "client/machines/removal_survey.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/admin.rpc.h"
#include "fly/v1/backups.rpc.h"
#include "fly/v1/council.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/keys.rpc.h"
#include "fly/v1/standby.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"

enum { PAGE_SIZE = 1000, VMS_MS = 20000, OF_NODE_MS = 5000 };

/* A series of calls that ends at its first failure. */
struct calls {
    struct command *command;
    struct survey_replies *replies;
    struct fly_error *error;
    enum fly_status status;
};

static void clear(struct survey_replies *replies)
{
    command_free_pages(replies->items, replies->count);
    *replies = (struct survey_replies){.count = 0};
}

/* The reply's message, or NULL after a failure. */
static const void *ask(struct calls *calls, const struct rpc_method *method,
                       const ProtobufCMessage *request)
{
    if (calls->status != FLY_OK) {
        return NULL;
    }
    struct rpc_reply *reply = command_next_page(&calls->replies->items, &calls->replies->count);
    calls->status = roster_call(calls->command, method, request, reply, calls->error);
    return calls->status == FLY_OK ? reply->message : NULL;
}

static void *grow(void *pointers, size_t count)
{
    void *grown = realloc(pointers, (count + 1) * sizeof(void *));

    FLY_CHECK(grown != NULL);
    return grown;
}

static void list_machines(struct survey *survey, struct calls *calls)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    size_t count = 0;

    request.limit = PAGE_SIZE;
    for (bool more = true; more;) {
        const Fly__V1__ListMachinesReply *page = ask(calls, &rpc_edge_machines, &request.base);
        if (page == NULL) {
            return;
        }
        survey->machines = grow(survey->machines, count + page->n_machines);
        for (size_t i = 0; i < page->n_machines; i++) {
            survey->machines[count++] = page->machines[i];
        }
        request.after = page->next;
        more = page->next[0] != '\0';
    }
    survey->cluster.machines = survey->machines;
    survey->cluster.machine_count = count;
}

enum fly_status survey_cluster(struct survey *survey, struct command *command,
                               struct fly_error *error)
{
    const Fly__V1__MembersRequest members = FLY__V1__MEMBERS_REQUEST__INIT;
    const Fly__V1__SlicesRequest slices = FLY__V1__SLICES_REQUEST__INIT;
    const Fly__V1__ReplicasRequest store = FLY__V1__REPLICAS_REQUEST__INIT;
    const Fly__V1__ListKeysRequest keys = FLY__V1__LIST_KEYS_REQUEST__INIT;
    struct calls calls = {.command = command, .replies = &survey->cluster_replies, .error = error};

    clear(calls.replies);
    survey->cluster.members = ask(&calls, &rpc_admin_members, &members.base);
    survey->cluster.slices = ask(&calls, &rpc_admin_slices, &slices.base);
    survey->cluster.store = ask(&calls, &rpc_council_replicas, &store.base);
    survey->cluster.keys = ask(&calls, &rpc_keys_list, &keys.base);
    list_machines(survey, &calls);
    return calls.status;
}

static bool is_ending(const struct survey *survey, const struct removal_node *node, const char *tag)
{
    const Fly__V1__SliceInfo *slice = removal_slice(&survey->cluster, tag);

    return slice != NULL && removal_ends_slice(&survey->cluster, node, slice);
}

/* A missed booking is no loss. */
static void list_vms(struct survey *survey, struct calls *calls, const struct removal_node *node)
{
    const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_OF(HOLDING_BOOKING),
                                         .timeout_ms = VMS_MS};
    const struct holdings *all = &survey->allocated;
    struct removal_data *data = &survey->data;

    calls->command->session.limits = (struct session_limits){.time_ms = 0};
    if (holdings_fetch(&survey->allocated, &calls->command->session, &query) != FLY_OK) {
        calls->status = fly_error_set(calls->error, all->failure.status,
                                      "cannot list the VMs: %.200s", all->failure.message);
        return;
    }
    data->vms = survey->vms = grow(survey->vms, all->count);
    data->retired_vms = survey->retired_vms = grow(survey->retired_vms, all->count);
    for (size_t i = 0; i < all->count; i++) {
        const Fly__V1__Vm *vm = all->items[i].vm;
        if (strcmp(vm->slice, node->slice) == 0) {
            survey->vms[data->vm_count++] = vm;
        } else if (is_ending(survey, node, vm->slice)) {
            survey->retired_vms[data->retired_vm_count++] = vm;
        }
    }
    data->vms_unknown = holdings_lack(all, node->slice);
    for (size_t i = 0; i < all->silent_count; i++) {
        if (is_ending(survey, node, all->silent[i])) {
            data->silent_retired = all->silent[i];
        }
    }
}

/* A failure here must not keep a dead node in the cluster, and a live one guards its waiters. */
static void list_holdings(struct survey *survey, struct command *command,
                          const struct removal_node *node)
{
    const struct holdings_query query = {HOLDINGS_OF(HOLDING_DETACHED_WAITER) |
                                             HOLDINGS_OF(HOLDING_CLEANING),
                                         .node = node->name, .timeout_ms = OF_NODE_MS};

    (void)holdings_fetch(&survey->data.of_node, &command->session, &query);
    const Fly__V1__HelloReply *hello = command->session.hello;
    survey->data.waiters_stay =
        survey->has_refused_waiters || hello == NULL ||
        !cluster_version_has(hello->cluster_version, CHANGE_WAITERS_OF_EDGES);
}

static void list_apps(struct survey *survey, struct calls *calls)
{
    struct failure failure = {0};

    survey->apps.with_pending = true;
    if (calls->status == FLY_OK &&
        app_list_records(calls->command, &survey->apps, &failure) != FLY_OK) {
        calls->status = fly_error_set(calls->error, failure.status, "cannot list the apps: %.200s",
                                      failure.message);
    }
    survey->data.apps = survey->apps.apps;
    survey->data.app_count = survey->apps.count;
    failure_fini(&failure);
}

static bool has_replica(const struct removal_data *data, const Fly__V1__App *app)
{
    for (size_t i = 0; i < data->vm_count; i++) {
        if (strcmp(data->vms[i]->subject, app->owner) == 0 &&
            strcmp(data->vms[i]->name, app->name) == 0) {
            return true;
        }
    }
    return false;
}

/* After the drain, it asks about all apps: a replica whose files are still being saved is no longer
 * among the VMs, and an earlier command may have removed it. */
static void predict_trash(struct survey *survey, struct calls *calls, bool is_drained)
{
    static const Fly__V1__TrashReply nothing = FLY__V1__TRASH_REPLY__INIT;
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;

    request.with_written = true;
    survey->predictions = grow(survey->predictions, survey->apps.count);
    for (size_t i = 0; i < survey->apps.count; i++) {
        request.subject = survey->apps.apps[i]->app->owner;
        request.predict_app = survey->apps.apps[i]->app->name;
        survey->predictions[i] = is_drained || has_replica(&survey->data, survey->apps.apps[i]->app)
                                     ? ask(calls, &rpc_trash_list, &request.base)
                                     : &nothing;
    }
    survey->data.predictions = survey->predictions;
}

enum fly_status survey_data(struct survey *survey, struct command *command,
                            const struct removal_node *node, struct fly_error *error)
{
    const Fly__V1__VolumesRequest volumes = FLY__V1__VOLUMES_REQUEST__INIT;
    const Fly__V1__ListStandbysRequest standbys = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    const Fly__V1__BackupStatusRequest backups = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    Fly__V1__ListTrashRequest trash = FLY__V1__LIST_TRASH_REQUEST__INIT;
    Fly__V1__WorkRequest queues = FLY__V1__WORK_REQUEST__INIT;
    struct calls calls = {.command = command, .replies = &survey->data_replies, .error = error};

    clear(calls.replies);
    app_list_fini(&survey->apps);
    survey->apps = (struct app_list){.count = 0};
    holdings_fini(&survey->data.of_node);
    survey->data = (struct removal_data){.vm_count = 0};
    trash.with_written = true;
    queues.kind = FLY__V1__WORK_KIND__WORK_KIND_QUEUES;
    list_vms(survey, &calls, node);
    if (calls.status == FLY_OK) {
        list_holdings(survey, command, node);
    }
    list_apps(survey, &calls);
    /* Files go from a replica to the trash, so in this order one of the two lists has them. */
    if (node->state == REMOVAL_LIVE || node->state == REMOVAL_DRAINED) {
        predict_trash(survey, &calls, node->state == REMOVAL_DRAINED);
    }
    survey->data.volumes = ask(&calls, &rpc_edge_volumes, &volumes.base);
    survey->data.standbys = ask(&calls, &rpc_standby_list, &standbys.base);
    survey->data.trash = ask(&calls, &rpc_trash_list, &trash.base);
    survey->data.queues = ask(&calls, &rpc_work_read, &queues.base);
    survey->data.backups = ask(&calls, &rpc_backups_status, &backups.base);
    return calls.status;
}

void survey_fini(struct survey *survey)
{
    clear(&survey->cluster_replies);
    clear(&survey->data_replies);
    app_list_fini(&survey->apps);
    holdings_fini(&survey->allocated);
    holdings_fini(&survey->data.of_node);
    free((void *)survey->machines);
    free((void *)survey->vms);
    free((void *)survey->retired_vms);
    free((void *)survey->predictions);
}
