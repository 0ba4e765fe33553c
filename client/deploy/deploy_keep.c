#include "client/deploy/deploy_keep.h"

#include <stdlib.h>
#include <string.h>

#include "client/deploy/deploy_files.h"
#include "client/deploy/deploy_start.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/vmid.h"

enum { HOMES_MAX = 8, ROUNDS = 4, ROUND_PAUSE_MS = 500 };

/* KeepRelease stores on the host that follows the home of its key, so each home leads to another.
 */
struct keeping {
    struct deploy_rollout *r;
    struct release *release;
    const char *counted; /* a machine that gets the release anyway; "": none */
    uint32_t homes[HOMES_MAX];
    size_t home_count;
    bool no_other; /* no second host is available */
    bool lacks_files;
    const char *why;
};

static void add_home(struct keeping *k, uint32_t slice)
{
    if (slice != 0 && k->home_count < HOMES_MAX && slice != k->homes[0]) {
        k->homes[k->home_count++] = slice;
    }
}

/* False: the cluster has one peer only. */
static bool find_homes(struct keeping *k)
{
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    const struct deploy_copies *copies = &k->r->copies;
    struct rpc_reply reply = {0};
    bool several = true;

    for (size_t i = 0; i < copies->count && k->home_count == 0; i++) {
        uint64_t id = 0;
        if (release_compare(&copies->copies[i].release, &copies->latest) == 0 &&
            vmid_parse(copies->copies[i].id, &id)) {
            add_home(k, vmid_tag(id));
        }
    }
    if (command_try(k->r->command, &rpc_admin_members, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__MembersReply *told = (const Fly__V1__MembersReply *)reply.message;
        several = told->n_members > 1;
        for (size_t i = 0; i < told->n_members; i++) {
            const Fly__V1__Member *m = told->members[i];
            if (m->state == FLY__V1__MEMBER_STATE__MEMBER_ALIVE && m->n_slices > 0 &&
                (k->r->failover_s == 0 || deploy_regions_allow(k->r->input->region, m->region))) {
                add_home(k, (uint32_t)strtoul(m->slices[0]->slice, NULL, 16));
            }
        }
    }
    rpc_reply_fini(&reply);
    return several;
}

/* Asks the hosts: KeepRelease also fails if only the home refuses, which holds the app's volume. */
static bool two_have_it(const struct keeping *k)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    size_t count = k->counted[0] != '\0';

    request.app = (char *)(uintptr_t)k->r->input->name;
    if (command_try(k->r->command, &rpc_edge_releases, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ReleasesReply *told = (const Fly__V1__ReleasesReply *)reply.message;
        for (size_t i = 0; i < told->n_releases; i++) {
            const Fly__V1__HostRelease *host = told->releases[i];
            count += host->release != NULL && host->release->number == k->release->number &&
                     strcmp(host->release->digest, k->release->digest) == 0 &&
                     (k->counted[0] == '\0' || strcmp(host->machine, k->counted) != 0);
        }
    }
    rpc_reply_fini(&reply);
    return count >= 2;
}

static bool store_in(struct keeping *k, const char *regions)
{
    const struct fly_bytes workload = deploy_pack(k->r, k->release);

    k->no_other = false;
    for (size_t i = 0; i < k->home_count && !k->no_other; i++) {
        struct failure failure = {0};
        const enum fly_status status = deploy_stage(k->r, k->homes[i], regions, workload, &failure);
        k->no_other = status == FLY_NOT_FOUND;
        if (failure.reason == FLY__V1__REASON__REASON_FOLDER_MISSING) {
            k->lacks_files = true;
            k->why = "no other host has the app's files (a deploy sends them)";
        } else if (status == FLY_RESOURCE_EXHAUSTED) {
            k->why = "the other hosts have too little free disk for the app and its volumes";
        } else if (status == FLY_INVALID_ARGUMENT || status == FLY_PERMISSION_DENIED ||
                   status == FLY_UNIMPLEMENTED ||
                   failure.reason == FLY__V1__REASON__REASON_REGION_UNKNOWN) {
            k->no_other = true; /* none that it may use; the launch explains an invalid request */
        }
        failure_fini(&failure);
        if (two_have_it(k)) {
            return true;
        }
    }
    return false;
}

/* Only secrets leave the app's regions. With failover they do not, or replicas would follow. */
static bool store(struct keeping *k)
{
    const struct launch_input *input = k->r->input;
    const bool secrets = k->r->secrets_change || variables_open(&input->program.variables).count <
                                                     input->program.variables.count;

    return store_in(k, input->region) || (secrets && k->r->failover_s == 0 &&
                                          !region_is_any(input->region) && store_in(k, "any"));
}

static const char no_answer[] = "no other host accepted the release";

int deploy_keep_first(struct deploy_rollout *r, struct release *release,
                      const struct deploy_host *host)
{
    struct keeping k = {.r = r, .release = release, .counted = host->machine, .why = no_answer};

    add_home(&k, host->slice);
    if (!find_homes(&k)) {
        return EXIT_DONE;
    }
    for (int round = 0; round < ROUNDS && !k.no_other; round++) {
        if (round == 1 && k.lacks_files) {
            (void)deploy_files_adopt(r);
        } else if (round > 0 && !session_pause(ROUND_PAUSE_MS)) {
            return EXIT_INTERRUPTED;
        }
        if (store(&k) || (k.no_other && r->releases.missing[0] == '\0')) {
            return EXIT_DONE;
        }
    }
    const bool away = k.why == no_answer && r->releases.missing[0] != '\0';
    return deploy_refuse(
        r->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
        "secrets must be stored on two hosts, but %s%s; --allow-single-host changes them anyway",
        away ? r->releases.missing : k.why, away ? " does not answer" : "");
}

void deploy_keep(struct deploy_rollout *r, struct release *release)
{
    struct keeping k = {.r = r, .release = release, .counted = "", .why = no_answer};

    if (find_homes(&k) && !two_have_it(&k) && !store(&k) && !k.no_other) {
        command_say(r->command, "only one host has release %u: %s", release->number, k.why);
    }
}
