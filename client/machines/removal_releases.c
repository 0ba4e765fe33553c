#include "client/machines/removal_releases.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/say.h"
#include "client/deploy/rollout/stage.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/cluster_version.h"

struct copying {
    struct command *command;
    const struct removal_cluster *cluster;
    const struct removal_node *node;
    const char *machine; /* of the node */
    const Fly__V1__App *app;
};

static bool is_only_here(const struct copying *c, const Fly__V1__ReleasesReply *all,
                         const Fly__V1__HostRelease *one)
{
    bool only = strcmp(one->machine, c->machine) == 0;

    for (size_t i = 0; only && i < all->n_releases; i++) {
        const Fly__V1__HostRelease *other = all->releases[i];
        only = strcmp(other->machine, c->machine) == 0 || other->release == NULL ||
               other->release->number != one->release->number ||
               strcmp(other->release->digest, one->release->digest) != 0;
    }
    return only;
}

static bool is_keeper(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; i < app->n_keepers; i++) {
        if (app->keepers[i] == slice) {
            return true;
        }
    }
    return false;
}

/* The hosts of the live release come first: they have the app's secrets and most of its files. */
static bool store_elsewhere(const struct copying *c, Fly__V1__StageRequest *request,
                            struct failure *failure)
{
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < c->cluster->machine_count && !session_interrupted(); i++) {
            const Fly__V1__Machine *m = c->cluster->machines[i];
            request->slice = (uint32_t)strtoul(m->slice, NULL, 16);
            if (!m->programs || strcmp(m->slice, c->node->slice) == 0 ||
                strcmp(m->state, "unreachable") == 0 ||
                is_keeper(c->app, request->slice) != (pass == 0)) {
                continue;
            }
            failure_fini(failure);
            *failure = (struct failure){0};
            if (deploy_stage_call(c->command, request, failure) == FLY_OK) {
                return true;
            }
        }
    }
    return false;
}

/* False: `failure` says why not. */
static bool copy_process(const struct copying *c, const Fly__V1__Release *of,
                         struct failure *failure)
{
    Fly__V1__StageRequest request = FLY__V1__STAGE_REQUEST__INIT;
    struct program *program = deploy_allocate(sizeof *program);
    struct deploy_fetched *fetched = NULL;

    program_init(program);
    if (deploy_release_read(program, c->command, c->app->owner, c->app->name, of->number,
                            of->digest, &fetched) != EXIT_DONE) {
        (void)failure_set(failure, FLY_UNAVAILABLE, "it cannot be read");
        return false;
    }
    program->workload.env = program->variables.list;
    program->workload.n_env = program->variables.count;
    uint8_t *packed = malloc(fly__v1__workload__get_packed_size(&program->workload));
    FLY_CHECK(packed != NULL);
    request.owner = c->app->owner;
    request.workload =
        (ProtobufCBinaryData){fly__v1__workload__pack(&program->workload, packed), packed};
    (void)failure_set(failure, FLY_UNAVAILABLE, "no other host runs");
    const bool stored = store_elsewhere(c, &request, failure);
    sodium_memzero(packed, request.workload.len);
    free(packed);
    return stored;
}

static void copy_listed(const struct copying *c, const Fly__V1__ReleasesReply *all,
                        struct losses *uncopied)
{
    const Fly__V1__App *app = c->app;
    uint32_t announced = 0;

    for (size_t i = 0; i < all->n_releases && !session_interrupted(); i++) {
        const Fly__V1__Release *of = all->releases[i]->release;
        struct failure failure = {0};
        if (!deploy_release_is_valid(app, of) || !is_only_here(c, all, all->releases[i])) {
            continue;
        }
        if (of->number != announced) {
            command_step(c->command, "copy_release", app->name,
                         "copying release %u of %s, which only %s stores", of->number, app->name,
                         c->node->name);
            announced = of->number;
        }
        if (!copy_process(c, of, &failure)) {
            losses_add(uncopied, "release", app->owner, app->name,
                       "release %u of the app %s, which could not be copied: %.200s", of->number,
                       app->name, failure.message);
        }
        failure_fini(&failure);
    }
}

/* A question about all apps would exceed the size of a host's answer. */
static enum fly_status copy_app(const struct copying *c, struct losses *uncopied,
                                struct fly_error *error)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.app = c->app->name;
    request.subject = c->app->owner;
    request.software = SOFTWARE_CURRENT;
    enum fly_status status =
        roster_call(c->command, &rpc_edge_releases, &request.base, &reply, error);
    const Fly__V1__ReleasesReply *all = (const Fly__V1__ReleasesReply *)reply.message;
    if (status == FLY_OK && deploy_has_name(all->unreachable, all->n_unreachable, c->node->name)) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "%s has not listed the releases of %s",
                               c->node->name, c->app->name);
    }
    if (status == FLY_OK) {
        copy_listed(c, all, uncopied);
    }
    rpc_reply_fini(&reply);
    return session_interrupted() ? fly_error_set(error, FLY_CANCELLED, "interrupted") : status;
}

enum fly_status removal_releases_copy(struct command *command, const struct survey *survey,
                                      const struct removal_node *node, struct losses *uncopied,
                                      struct fly_error *error)
{
    struct copying c = {.command = command, .cluster = &survey->cluster, .node = node};
    enum fly_status status = FLY_OK;

    for (size_t i = 0; i < c.cluster->machine_count; i++) {
        const Fly__V1__Machine *m = c.cluster->machines[i];
        c.machine = m->programs && strcmp(m->slice, node->slice) == 0 ? m->name : c.machine;
    }
    for (size_t i = 0; c.machine != NULL && i < survey->data.app_count && status == FLY_OK; i++) {
        c.app = survey->data.apps[i]->app;
        command->session.limits = (struct session_limits){.time_ms = 0};
        status = copy_app(&c, uncopied, error);
    }
    return status;
}
