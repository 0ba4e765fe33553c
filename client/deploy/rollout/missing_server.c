#include "client/deploy/rollout/missing_server.h"

#include "client/cli/print.h"
#include "client/lib/advice.h"

enum { REPLICAS_MAX = 4 };

/* The services of a project start in any order, and bring their own databases. */
static bool is_new_program(const struct deploy_target *t)
{
    const struct program *program = t->process_count > 0 ? t->processes[0].program : NULL;

    return t->live == NULL && program != NULL && program->workload.service == NULL;
}

void missing_server_warn(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    struct log_signs signs = {0};

    for (size_t i = 0; is_new_program(t) && i < now->n_replicas && i < REPLICAS_MAX; i++) {
        if (signs.missing == NULL && now->replicas[i]->vm != NULL) {
            log_signs_add_replica(&signs, t->command, now->replicas[i]->vm->id);
        }
    }
    const struct local_server *server = signs.missing;
    if (server == NULL) {
        return;
    }
    command_say(t->command,
                "warning: %s may be unable to store anything: its log says that it cannot connect "
                "to %s on localhost:%s",
                t->name, server->name, server->port);
    if (server->kind != NULL && advice_has_command_line()) {
        command_say(t->command, "hint: if the app reads %s, run `flyrpc databases add %s --to %s`",
                    server->variable, server->kind, t->name);
    } else if (server->kind != NULL) {
        command_say(
            t->command,
            "hint: if the app reads %s, choose \"Add a database\" on its page in the dashboard",
            server->variable);
    }
}

void missing_server_explain(const struct deploy_target *t, const struct log_signs *signs)
{
    const struct local_server *server = signs->missing;

    if (server == NULL || !is_new_program(t)) {
        return;
    }
    command_say(t->command, "the log says that %s cannot connect to %s on localhost:%s", t->name,
                server->name, server->port);
    if (server->kind != NULL && advice_has_command_line()) {
        command_say(
            t->command,
            "hint: if the app reads %s, run `flyrpc databases add %s --to %s`, and repeat this "
            "deploy with the same options",
            server->variable, server->kind, t->name);
    } else if (server->kind != NULL) {
        command_say(t->command,
                    "hint: if the app reads %s, choose a database in the dashboard's deploy form",
                    server->variable);
    }
}
