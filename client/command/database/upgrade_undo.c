#include "client/command/database/upgrade_undo.h"

#include <string.h>

#include "client/command/database/server_care.h"
#include "client/command/database/upgrade_files.h"
#include "client/deploy/rollout/spec.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/app/databases.h"

/* NULL: the app is not a database that has major upgrades. */
static const struct database_kind *find_kind(const struct deploy_target *t)
{
    const char *name = t->live != NULL ? databases_kind(t->view.app) : NULL;
    const struct database_kind *kind = name != NULL ? database_kind_named(name) : NULL;

    return kind != NULL && kind->needs_dump ? kind : NULL;
}

bool upgrade_undo_is_temporary(struct deploy_target *t, const struct deploy_release *release)
{
    for (size_t i = 0; find_kind(t) != NULL && i < t->releases.other_count; i++) {
        const struct deploy_release *other = &t->releases.others[i];
        struct deploy_process p = {.count = 0};
        if (deploy_release_has(release, other) &&
            strcmp(other->process, DATABASE_UPGRADE_SERVICE) == 0) {
            return deploy_target_load_process(t, &p, other->number, other->digest) != EXIT_DONE ||
                   deploy_has_name(p.program->workload.command, p.program->workload.n_command,
                                   UPGRADE_SCRIPT);
        }
    }
    return false;
}

static bool has_volume(struct deploy_target *t, char *name)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = name;
    request.subject = t->owner;
    const bool has =
        command_try(t->command, &rpc_edge_volumes, &request.base, &reply, NULL) == FLY_OK &&
        ((const Fly__V1__VolumesReply *)reply.message)->n_volumes > 0;
    rpc_reply_fini(&reply);
    return has;
}

bool upgrade_undo_can_resume(struct deploy_target *t, const struct deploy_release *release)
{
    struct deploy_process p = {.count = 0};
    bool can = deploy_target_load_process(t, &p, release->number, release->digest) == EXIT_DONE;

    for (size_t i = 0; can && i < p.program->workload.n_volumes; i++) {
        can = has_volume(t, p.program->workload.volumes[i]->name);
    }
    return can;
}

static void keep_password(const struct deploy_target *t, const struct database_kind *kind)
{
    const struct program *server = t->processes[0].program;

    if (variables_get(&server->variables, DATABASE_EARLIER_SECRET) == NULL) {
        return;
    }
    const char *before = upgrade_data_volume(t->previous);
    const char *now = upgrade_data_volume(server);
    if (before == NULL || now == NULL || strcmp(before, now) == 0) {
        return;
    }
    /* The apps do not have a password that `flyrpc secrets set` has given only to the database. */
    const Fly__V1__Variable *password = variables_get(&server->variables, kind->secrets[0]);
    if (!t->detaches && password != NULL && database_password_is_generated(password->value) &&
        database_run_script(t, kind->password_script) == EXIT_DONE) {
        command_say(t->command, "the server has the current password, so its apps can sign in");
        return;
    }
    command_say(t->command,
                "warning: the volume %s may have an earlier password: if apps cannot sign in, run "
                "`flyrpc databases password %s`",
                now, t->name);
}

int upgrade_undo_finish(const struct deploy_target *t)
{
    const struct database_kind *kind = find_kind(t);
    const struct program *server = t->processes[0].program;

    if (kind == NULL || server == NULL) {
        return EXIT_DONE;
    }
    const Fly__V1__Variable *version = variables_get(&server->variables, "NEW_VERSION");
    if (version != NULL &&
        deploy_has_name(server->workload.command, server->workload.n_command, UPGRADE_SCRIPT)) {
        command_say(t->command,
                    "the upgrade is unfinished: run `flyrpc databases upgrade %s --to %s`", t->name,
                    version->value);
        keep_password(t, kind);
        return EXIT_DONE;
    }
    keep_password(t, kind);
    if (strcmp(t->live->processes[0]->image, deploy_spec_image(server->workload.image)) != 0) {
        return server_care_repair_collations(t, kind, !t->detaches);
    }
    return EXIT_DONE;
}
