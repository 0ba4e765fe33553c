#include "client/command/database/kinds.h"

#include <stdio.h>
#include <string.h>

#include "client/deploy/compose/stack.h"
#include "proto/base/check.h"

#define TEMPLATE(name)                                                                             \
    __asm__(".section .rodata\nfly_template_" #name ":\n.incbin \"" FLY_TEMPLATES_DIR "/" #name    \
            ".yaml\"\n.byte 0\n.previous");                                                        \
    extern const char fly_template_##name[]

TEMPLATE(postgres);
TEMPLATE(mariadb);
TEMPLATE(redis);

static const struct database_kind kinds[] = {
    {.name = "postgres",
     .template = fly_template_postgres,
     .secrets = {"POSTGRES_PASSWORD"},
     .variable = "DATABASE_URL",
     .scheme = "postgresql",
     .user = "app",
     .port = 5432,
     .path = "/app"},
    {.name = "mariadb",
     .template = fly_template_mariadb,
     .secrets = {"MARIADB_PASSWORD", "MARIADB_ROOT_PASSWORD"},
     .variable = "DATABASE_URL",
     .scheme = "mysql",
     .user = "app",
     .port = 3306,
     .path = "/app"},
    {.name = "redis",
     .template = fly_template_redis,
     .secrets = {"REDIS_PASSWORD"},
     .variable = "REDIS_URL",
     .scheme = "redis",
     .user = "default",
     .port = 6379,
     .path = ""},
};

const struct database_kind *database_kind_find(const char *name)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (strcmp(kinds[i].name, name) == 0) {
            return &kinds[i];
        }
    }
    command_usage("'%.40s' is not one of postgres, mariadb, redis", name);
}

char *database_kind_url(const struct database_kind *kind, const char *app, const char *password)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    char *encoded = deploy_allocate(3 * strlen(password) + 1);
    size_t size = 0;

    for (const char *at = password; *at != '\0'; at++) {
        size += (size_t)snprintf(encoded + size, sizeof "%FF",
                                 strchr(plain, *at) != NULL ? "%c" : "%%%02X", (unsigned char)*at);
    }
    return stack_format("%s://%s:%s@%s.internal:%u%s", kind->scheme, kind->user, encoded, app,
                        kind->port, kind->path);
}
