#include "client/deploy/rollout/log_signs.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/logs.h"
#include "proto/base/check.h"

enum { LAST_LINES = 100, LOG_MS = 2000 };

static const struct local_server servers[] = {{"5432", "PostgreSQL", "postgres", "DATABASE_URL"},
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

/* s6-overlay, BusyBox, runit and systemd use these phrases. */
static bool asks_for_pid1(const char *line)
{
    static const char *const phrases[] = {"run as pid 1", "be pid 1", "run as process 1",
                                          "run as process no 1", "unless pid 1"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(phrases); i++) {
        const char *at = strcasestr(line, phrases[i]);
        if (at != NULL && !isdigit((unsigned char)at[strlen(phrases[i])])) {
            return true;
        }
    }
    return false;
}

void log_signs_add_line(struct log_signs *signs, const char *line)
{
    const bool is_refusal =
        strstr(line, "ECONNREFUSED") != NULL || strcasestr(line, "connection refused") != NULL;
    const bool is_local = strstr(line, "127.0.0.1") != NULL || strstr(line, "localhost") != NULL ||
                          strstr(line, "::1") != NULL;

    for (size_t i = 0; is_refusal && is_local && i < FLY_ARRAY_COUNT(servers); i++) {
        if (has_number(line, servers[i].port)) {
            signs->missing = &servers[i];
        }
    }
    signs->wants_pid1 |= asks_for_pid1(line);
    /* node/platform/runtime/keeper/health.c begins each such cause with these words. */
    signs->check_command_failed |= strstr(line, "health check command ") != NULL;
    static const char instead[] = "the program listens instead on port ";
    const char *port = strstr(line, instead);
    if (port != NULL) {
        signs->other_port = (uint16_t)strtoul(port + strlen(instead), NULL, 10);
    }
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
