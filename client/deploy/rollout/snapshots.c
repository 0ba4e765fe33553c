#include "client/deploy/rollout/snapshots.h"

#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/time.h"

/* The volumes that one process writes to. */
struct data {
    char *volumes[WORKLOAD_VOLUMES_MAX];
    size_t count;
    uint64_t bytes;
    bool is_unknown; /* a volume's host has not answered */
};

static bool has_volumes(const Fly__V1__AppRelease *live)
{
    for (size_t i = 0; live != NULL && i < live->n_processes; i++) {
        if (live->processes[i]->n_volumes > 0) {
            return true;
        }
    }
    return false;
}

/* NULL: the app has no volumes, or the hosts did not answer. The caller finishes `reply`. */
static const Fly__V1__VolumesReply *list_volumes(const struct deploy_target *t,
                                                 struct rpc_reply *reply)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;

    request.subject = (char *)(uintptr_t)t->owner;
    if (!has_volumes(t->live) ||
        command_try(t->command, &rpc_edge_volumes, &request.base, reply, NULL) != FLY_OK) {
        return NULL;
    }
    return (const Fly__V1__VolumesReply *)reply->message;
}

static struct data measure(const Fly__V1__AppProcess *p, const Fly__V1__VolumesReply *all)
{
    struct data data = {.count = 0};

    for (size_t i = 0; i < p->n_volumes && data.count < WORKLOAD_VOLUMES_MAX; i++) {
        const Fly__V1__HostVolume *found = NULL;
        if (deploy_has_name(p->read_only_volumes, p->n_read_only_volumes, p->volumes[i])) {
            continue;
        }
        for (size_t k = 0; all != NULL && k < all->n_volumes; k++) {
            if (all->volumes[k]->slice == p->slice &&
                strcmp(all->volumes[k]->name, p->volumes[i]) == 0) {
                found = all->volumes[k];
            }
        }
        data.volumes[data.count++] = p->volumes[i];
        if (found == NULL) {
            data.is_unknown = true;
        } else {
            data.bytes += found->used_bytes;
        }
    }
    return data;
}

static json_t *explain(const struct deploy_target *t, const char *process, const struct data *data)
{
    char size[FLY_TIME_TEXT_SIZE];

    fly_size_format(data->bytes, size);
    return json_sprintf("a new image of %s starts %s a snapshot of its data (%s)", process,
                        t->skips_snapshot ? "without" : "after",
                        data->is_unknown ? "size unknown" : size);
}

json_t *deploy_snapshots_describe(const struct deploy_target *t)
{
    struct rpc_reply reply = {0};
    const Fly__V1__VolumesReply *all = list_volumes(t, &reply);
    json_t *decisions = json_array();

    for (size_t i = 0; t->live != NULL && i < t->live->n_processes; i++) {
        const Fly__V1__AppProcess *p = t->live->processes[i];
        const struct data data = measure(p, all);
        if (data.count == 0 || p->image[0] == '\0') {
            continue;
        }
        json_t *volumes = json_array();
        for (size_t k = 0; k < data.count; k++) {
            (void)json_array_append_new(volumes, json_string(data.volumes[k]));
        }
        (void)json_array_append_new(
            decisions,
            json_pack("{s:s,s:o,s:o,s:o,s:o}", "process", p->name, "volumes", volumes, "bytes",
                      data.is_unknown ? json_null() : json_integer((json_int_t)data.bytes),
                      "snapshot", json_boolean(!t->skips_snapshot), "text",
                      explain(t, p->name, &data)));
    }
    rpc_reply_fini(&reply);
    return decisions;
}
