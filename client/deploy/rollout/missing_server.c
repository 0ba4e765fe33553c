#include "client/deploy/rollout/missing_server.h"

#include <ctype.h>
#include <string.h>

#include "client/apps/app_service.h"
#include "client/cli/print.h"
#include "client/lib/logs.h"
#include "proto/base/check.h"

enum { LAST_LINES = 100, LOG_MS = 2000, REPLICAS_MAX = 4 };

static const struct server {
    const char *port;
    const char *name;
    const char *kind; /* for `flyrpc add`; NULL: it offers none */
    const char *variable;
} servers[] = {{"5432", "PostgreSQL", "postgres", "DATABASE_URL"},
               {"3306", "MySQL", "mariadb", "DATABASE_URL"},
               {"6379", "Redis", "redis", "REDIS_URL"},
               {"11211", "memcached", NULL, NULL},
               {"27017", "MongoDB", NULL, NULL}};

static bool has_number(const char *text, const char *number)
{
    for (const char *at = strstr(text, number); at != NULL; at = strstr(at + 1, number)) {
        if ((at == text || !isalnum((unsigned char)at[-1])) &&
            !isalnum((unsigned char)at[strlen(number)])) {
            return true;
        }
    }
    return false;
}

static void read_line(void *user, const char *line, size_t size)
{
    const struct server **found = user;
    const bool is_refusal =
        strstr(line, "ECONNREFUSED") != NULL || strcasestr(line, "connection refused") != NULL;
    const bool is_local = strstr(line, "127.0.0.1") != NULL || strstr(line, "localhost") != NULL ||
                          strstr(line, "::1") != NULL;

    (void)size;
    for (size_t i = 0; is_refusal && is_local && i < FLY_ARRAY_COUNT(servers); i++) {
        *found = has_number(line, servers[i].port) ? &servers[i] : *found;
    }
}

static bool wants_more(void *user)
{
    (void)user;
    return true;
}

static const struct server *search_log(struct command *command, const char *vm)
{
    const struct server *found = NULL;
    struct logs logs = {.session = &command->session,
                        .vm = vm,
                        .last_lines = LAST_LINES,
                        .timeout_ms = LOG_MS,
                        .put = read_line,
                        .more = wants_more,
                        .user = (void *)&found};
    struct failure failure = {0};

    (void)logs_read(&logs, &failure);
    failure_fini(&failure);
    return found;
}

void missing_server_warn(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    const struct server *server = NULL;

    /* The services of a project start in any order, and bring their own databases. */
    if (t->live != NULL || app_service_is_project(now->app->current)) {
        return;
    }
    for (size_t i = 0; i < now->n_replicas && i < REPLICAS_MAX && server == NULL; i++) {
        const Fly__V1__Vm *vm = now->replicas[i]->vm;
        server = vm != NULL ? search_log(t->command, vm->id) : NULL;
    }
    if (server == NULL) {
        return;
    }
    command_say(t->command,
                "warning: %s may be unable to store anything: its log says that it cannot connect "
                "to %s on localhost:%s",
                t->name, server->name, server->port);
    if (server->kind != NULL) {
        command_say(t->command,
                    "hint: `flyrpc add %s --to %s` creates a database, whose address the app must "
                    "then read from %s",
                    server->kind, t->name, server->variable);
    } else {
        command_say(t->command, "hint: deploy the app with its %s from a Compose file",
                    server->name);
    }
}
