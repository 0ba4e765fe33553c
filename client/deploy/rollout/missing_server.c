#include "client/deploy/rollout/missing_server.h"

#include <stdio.h>

#include "client/cli/print.h"

enum { REPLICAS_MAX = 4 };

#define PROJECT_FILE "compose.flylight.yaml"

/* The services of a project start in any order, and bring their own databases. */
static bool is_new_program(const struct deploy_target *t)
{
    const struct program *program = t->process_count > 0 ? t->processes[0].program : NULL;

    return t->live == NULL && program != NULL && program->workload.service == NULL;
}

/* With one network namespace, the app needs no other settings. The namespace is the server's, so
 * that the server outlasts an app that crashes until it can connect. */
static void offer_project(const struct deploy_target *t, const struct local_server *server)
{
    const unsigned port = t->processes[0].program->workload.port;

    if (server->service == NULL) {
        return;
    }
    command_say(t->command,
                "hint: to run %s on the app's localhost, save the lines below as " PROJECT_FILE
                ", and deploy with --file " PROJECT_FILE
                "; if the source has no Dockerfile, first run `flyrpc deploy --write-dockerfile`, "
                "or write `image: NAME` in place of `build: .`",
                server->name);
    (void)fprintf(stderr,
                  "name: %s\nservices:\n"
                  "  web: {build: ., restart: always, network_mode: 'service:db'",
                  t->name);
    if (port != 0) {
        (void)fprintf(stderr, ", environment: {PORT: %u}", port);
    }
    (void)fprintf(stderr, "}\n  db: {%s, restart: always", server->service);
    if (port != 0) {
        (void)fprintf(stderr, ",\n       ports: [%u]", port);
    }
    if (server->data != NULL) {
        (void)fprintf(stderr, ", volumes: ['db:%s']}\nvolumes: {db: {}", server->data);
    }
    (void)fputs("}\n", stderr);
    if (server->caveat != NULL) {
        command_say(t->command, "warning: %s", server->caveat);
    }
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
    if (server->kind != NULL) {
        command_say(t->command, "hint: if the app reads %s, run `flyrpc add %s --to %s`",
                    server->variable, server->kind, t->name);
    }
    offer_project(t, server);
}

void missing_server_explain(const struct deploy_target *t, const struct log_signs *signs)
{
    const struct local_server *server = signs->missing;

    if (server == NULL || !is_new_program(t)) {
        return;
    }
    command_say(t->command, "the log says that %s cannot connect to %s on localhost:%s", t->name,
                server->name, server->port);
    if (server->kind != NULL) {
        command_say(t->command,
                    "hint: if the app reads %s, run `%s=$(flyrpc add %s --name %s-%s --print-url) "
                    "flyrpc deploy --name %s --secret %s --link %s-%s`",
                    server->variable, server->variable, server->kind, t->name, server->kind,
                    t->name, server->variable, t->name, server->kind);
    }
    offer_project(t, server);
}
