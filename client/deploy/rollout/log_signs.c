#include "client/deploy/rollout/log_signs.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/logs.h"
#include "proto/base/check.h"

enum { LAST_LINES = 100, LOG_MS = 2000 };

/* The last row that matches applies. */
static const struct local_server servers[] = {
    {"5432", "PostgreSQL", "postgres", "DATABASE_URL",
     .service = "image: 'postgres:17', command: postgres -h localhost,\n"
                "       environment: {POSTGRES_USER: app, POSTGRES_PASSWORD: app}",
     .url = "postgresql://app:app@127.0.0.1:5432/app", .data = "/var/lib/postgresql/data"},
    {"3306", "MySQL", "mariadb", "DATABASE_URL",
     .service = "image: 'mariadb:11', command: mariadbd --bind-address=127.0.0.1,\n"
                "       environment: {MARIADB_DATABASE: app, MARIADB_ROOT_PASSWORD: app}",
     .url = "mysql://root:app@127.0.0.1:3306/app", .data = "/var/lib/mysql"},
    {"6379", "Redis", "redis", "REDIS_URL",
     .service = "image: 'redis:8.2', command: redis-server --appendonly yes", .data = "/data"},
    {"11211", "memcached", .service = "image: 'memcached:1'"},
    {"27017", "MongoDB", .service = "image: 'mongo:7'", .data = "/data/db",
     .caveat = "if mongo:7 rejects the queries of the app's driver, use mongo:4.4"},
    /* Only Node.js drivers before version 4 use these words. */
    {"27017", "MongoDB", .service = "image: 'mongo:4.4'", .data = "/data/db",
     .sign = "failed to connect to server [",
     .caveat =
         "mongo:4.4 gets no security updates, but later versions may reject the app's old driver"}};

static const struct {
    const char *pattern;
    const char *hint;
} causes[] = {
    {"*@(AH01276: Cannot serve directory|directory index of * is forbidden)*",
     "the web server finds no index page, and answers 403: check that the image has the app's "
     "files in the server's document root, and that the server accepts the app's host name"},
    {"*[Uu]nsupported @(version of Node|Node?(.js) version)*",
     "the app needs another version of Node.js: choose it in the app's Dockerfile, or else in "
     ".nvmrc "
     "or engines.node of package.json"},
    {"*PHP *error:*@(function get_magic_quotes|function create_function|function each[!a-zA-Z_]|"
     "curly braces is no longer supported)*",
     "the app uses a feature that PHP 8 has removed: choose PHP 7.4 in its Dockerfile, or else "
     "with a composer.json that contains {\"require\": {\"php\": \"^7.4\"}}"}};

const struct local_server *log_signs_find_server(const char *name)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        if (strcmp(servers[i].name, name) == 0) {
            return &servers[i];
        }
    }
    return NULL;
}

bool log_signs_find_addressed_server(const char *variable, struct local_server *out)
{
    static const struct {
        const char *variables;
        const char *server;
        const char *url; /* of a server without a login */
    } rows[] = {{"*POSTGRES*_UR[IL]", "PostgreSQL", NULL},
                {"*MYSQL*_UR[IL]", "MySQL", NULL},
                {"*REDIS_UR[IL]", "Redis", "redis://127.0.0.1:6379"},
                {"*MONGO*_UR[IL]", "MongoDB", "mongodb://127.0.0.1:27017/app"}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct local_server *server = log_signs_find_server(rows[i].server);
        if (server != NULL && fnmatch(rows[i].variables, variable, FNM_EXTMATCH) == 0) {
            *out = *server;
            out->variable = variable;
            out->url = server->url != NULL ? server->url : rows[i].url;
            return true;
        }
    }
    return false;
}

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

/* Takes the first word such as JWT_SECRET from a complaint. Error codes look alike. */
static void find_variable(struct log_signs *signs, const char *line)
{
    static const char complaint[] =
        "*@(is required|are required|not set|must be set|missing|not numeric|"
        "unbound variable|KeyError)*";
    char word[sizeof signs->variable];
    const bool is_listed = signs->lists_variables;

    signs->lists_variables = fnmatch("*missing*variable*:", line, FNM_CASEFOLD) == 0;
    if (signs->variable[0] != '\0' ||
        (!is_listed && fnmatch(complaint, line, FNM_EXTMATCH | FNM_CASEFOLD) != 0)) {
        return;
    }
    for (const char *at = line; *at != '\0';) {
        const size_t size = strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
        (void)snprintf(word, sizeof word, "%.*s", (int)size, at);
        if (fnmatch("[A-Z]?*_??*", word, 0) == 0 &&
            fnmatch("@(ERR_*|*_ERROR|*_NOT_FOUND)", word, FNM_EXTMATCH) != 0) {
            (void)snprintf(signs->variable, sizeof signs->variable, "%s", word);
            return;
        }
        at += size > 0 ? size : 1;
    }
}

void log_signs_add_line(struct log_signs *signs, const char *line)
{
    const bool is_refusal =
        strstr(line, "ECONNREFUSED") != NULL || strcasestr(line, "connection refused") != NULL;
    const bool is_local = strstr(line, "127.0.0.1") != NULL || strstr(line, "localhost") != NULL ||
                          strstr(line, "::1") != NULL;

    for (size_t i = 0; is_refusal && is_local && i < FLY_ARRAY_COUNT(servers); i++) {
        const struct local_server *server = &servers[i];
        /* A driver may repeat the refusal without its sign. */
        const bool is_known = signs->missing != NULL && signs->missing->sign != NULL;
        if (!is_known && has_number(line, server->port) &&
            (server->sign == NULL || strstr(line, server->sign) != NULL)) {
            signs->missing = server;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(causes); i++) {
        if (fnmatch(causes[i].pattern, line, FNM_EXTMATCH) == 0) {
            signs->hint = causes[i].hint;
        }
    }
    find_variable(signs, line);
    /* node/runtime/keeper/health.c begins each such cause with these words. */
    signs->check_command_failed |= strstr(line, "health check command ") != NULL;
}

static void take_line(void *user, const char *line, size_t size)
{
    (void)size;
    log_signs_add_line(user, line);
}

static bool wants_more(void *user)
{
    (void)user;
    return true;
}

void log_signs_add_replica(struct log_signs *signs, struct command *command, const char *vm)
{
    struct logs logs = {.session = &command->session,
                        .vm = vm,
                        .last_lines = LAST_LINES,
                        .timeout_ms = LOG_MS,
                        .put = take_line,
                        .more = wants_more,
                        .user = signs};
    struct failure failure = {0};

    (void)logs_read(&logs, &failure);
    failure_fini(&failure);
}
