#include "client/deploy/rollout/missing_server.h"

#include <stdio.h>

#include "client/cli/advice.h"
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
static void put_project(const struct deploy_target *t, const struct local_server *server)
{
    const Fly__V1__Workload *w = &t->processes[0].program->workload;

    (void)fprintf(stderr,
                  "name: %s\nservices:\n"
                  "  web: {build: ., restart: always, network_mode: 'service:db', environment: {",
                  t->name);
    if (w->port != 0) {
        (void)fprintf(stderr, "PORT: %u%s", w->port, server->url != NULL ? ", " : "");
    }
    if (server->url != NULL) {
        (void)fprintf(stderr, "%s: '%s'", server->variable, server->url);
    }
    (void)fprintf(stderr, "}}\n  db: {%s, restart: always", server->service);
    if (w->port != 0 && w->unpublished) {
        (void)fprintf(stderr, ",\n       x-flylight: {link_ports: [%u]}", w->port);
    } else if (w->port != 0) {
        /* Any port but the web port would be published, whatever the cluster's audience. */
        (void)fprintf(stderr, ",\n       ports: [{target: %u, app_protocol: http}]", w->port);
    }
    if (server->data != NULL) {
        (void)fprintf(stderr, ", volumes: ['db:%s']}\nvolumes: {db: {}", server->data);
    }
    (void)fputs("}\n", stderr);
}

static void offer_project(const struct deploy_target *t, const struct local_server *server,
                          bool is_live)
{
    /* A server with a login needs a variable anyway, so an added database is better if possible. */
    if (server->url != NULL && server->kind != NULL && (advice_has_command_line() || is_live)) {
        return;
    }
    command_say(
        t->command,
        "hint: to run %s on the app's localhost, save the lines below as " PROJECT_FILE
        ", give web the app's own variables and volumes, and deploy with --file " PROJECT_FILE
        "; if the source has no Dockerfile, %s, or write `image: NAME` in place of `build: .`",
        server->name,
        advice_has_command_line() ? "first run `flyrpc deploy --write-dockerfile`" : "add one");
    put_project(t, server);
    if (server->caveat != NULL) {
        command_say(t->command, "warning: %s", server->caveat);
    }
}

/* Some drivers report no refusal before their first query, or before a long timeout. */
static const struct local_server *name_likely_server(const struct deploy_target *t)
{
    if (t->likely_server != NULL) {
        command_say(t->command,
                    "warning: package.json has a driver for %s, but %s has no link or variable for "
                    "a database",
                    t->likely_server->name, t->name);
    }
    return t->likely_server;
}

void missing_server_warn(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    struct log_signs signs = {0};

    for (size_t i = 0; is_new_program(t) && i < now->n_replicas && i < REPLICAS_MAX; i++) {
        if (signs.missing == NULL && now->replicas[i]->vm != NULL) {
            log_signs_add_replica(&signs, t->command, now->replicas[i]->vm->id);
        }
    }
    if (signs.hint != NULL) {
        command_say(t->command, "warning: %s may not work, because its log says that %s", t->name,
                    signs.hint);
    }
    const struct local_server *server =
        signs.missing != NULL ? signs.missing : name_likely_server(t);
    if (server == NULL) {
        return;
    }
    if (signs.missing != NULL) {
        command_say(
            t->command,
            "warning: %s may be unable to store anything: its log says that it cannot connect "
            "to %s on localhost:%s",
            t->name, server->name, server->port);
    }
    if (server->kind != NULL && advice_has_command_line()) {
        command_say(t->command, "hint: if the app reads %s, run `flyrpc add %s --to %s`",
                    server->variable, server->kind, t->name);
    } else if (server->kind != NULL) {
        command_say(
            t->command,
            "hint: if the app reads %s, choose \"Add a database\" on its page in the dashboard",
            server->variable);
    }
    offer_project(t, server, true);
}

void missing_server_explain(const struct deploy_target *t, const struct log_signs *signs)
{
    const struct local_server *server = signs->missing;
    struct local_server addressed;

    if (server == NULL) {
        server = log_signs_find_addressed_server(signs->variable, &addressed)
                     ? &addressed
                     : name_likely_server(t);
    }
    if (server == NULL || !is_new_program(t)) {
        return;
    }
    if (signs->missing != NULL) {
        command_say(t->command, "the log says that %s cannot connect to %s on localhost:%s",
                    t->name, server->name, server->port);
    }
    if (server->kind != NULL && advice_has_command_line()) {
        command_say(t->command,
                    "hint: if the app reads %s, run `%s=$(flyrpc add %s --name %s-%s --print-url) "
                    "flyrpc deploy --name %s%s --secret %s --link %s-%s`, and repeat this deploy's "
                    "other arguments",
                    server->variable, server->variable, server->kind, t->name, server->kind,
                    t->name, t->processes[0].program->workload.unpublished ? " --private" : "",
                    server->variable, t->name, server->kind);
    }
    offer_project(t, server, false);
}
