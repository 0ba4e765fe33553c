#include "client/command/database/kinds.h"

#include <stdio.h>
#include <string.h>

#include "client/deploy/compose/stack.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

static const char fly_template_postgres[] = {
#embed "templates/postgres.yaml" suffix(, )
    '\0'};
static const char fly_template_mariadb[] = {
#embed "templates/mariadb.yaml" suffix(, )
    '\0'};
static const char fly_template_redis[] = {
#embed "templates/redis.yaml" suffix(, )
    '\0'};
static const char fly_template_upgrade[] = {
#embed "templates/upgrade.sh" suffix(, )
    '\0'};
static const char fly_template_tls[] = {
#embed "templates/tls.sh" suffix(, )
    '\0'};
static const char fly_template_collations[] = {
#embed "templates/collations.sh" suffix(, )
    '\0'};

#define IMAGE_LINE "\n    image: "

/* Both take their statements from stdin. A generated password needs no quoting. */
#define PSQL "psql -Xqw -v ON_ERROR_STOP=1 -U \"$POSTGRES_USER\" -d postgres"
#define MARIADB "MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -u root"

static const struct database_kind kinds[] = {
    {.name = "postgres",
     .template = fly_template_postgres,
     .secrets = {"POSTGRES_PASSWORD"},
     .variable = "DATABASE_URL",
     .scheme = "postgresql",
     .user = "app",
     .port = 5432,
     .path = "/app",
     .query = "?sslmode=disable",
     .query_variable = "PGSSLMODE",
     .version_variable = "PG_VERSION",
     .needs_dump = true,
     .tls_script = fly_template_tls,
     .collation_script = fly_template_collations,
     .login_script = "echo 'select 1' | " PSQL,
     .password_script = "echo \"set log_statement = none; set log_min_duration_statement = -1;"
                        "alter role current_user password '$POSTGRES_PASSWORD';"
                        "select pg_terminate_backend(pid) from pg_stat_activity where usename = "
                        "current_user and client_addr is not null;\" | " PSQL},
    {.name = "mariadb",
     .template = fly_template_mariadb,
     .secrets = {"MARIADB_PASSWORD", "MARIADB_ROOT_PASSWORD"},
     .variable = "DATABASE_URL",
     .scheme = "mysql",
     .user = "app",
     .port = 3306,
     .path = "/app",
     .query = "",
     .version_variable = "MARIADB_VERSION",
     .login_script = "echo 'select 1' | " MARIADB,
     .password_script = "echo \"alter user '$MARIADB_USER'@'%' identified by '$MARIADB_PASSWORD';"
                        "kill user '$MARIADB_USER';\" | " MARIADB},
    {.name = "redis",
     .template = fly_template_redis,
     .secrets = {"REDIS_PASSWORD"},
     .variable = "REDIS_URL",
     .scheme = "redis",
     .user = "default",
     .port = 6379,
     .path = "",
     .query = "",
     .version_variable = "REDIS_VERSION"},
};

const struct database_kind *database_kind_named(const char *name)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (strcmp(kinds[i].name, name) == 0) {
            return &kinds[i];
        }
    }
    return NULL;
}

const struct database_kind *database_kind_find(const char *name)
{
    const struct database_kind *kind = database_kind_named(name);

    if (kind == NULL) {
        command_usage("'%.40s' is not one of postgres, mariadb, redis", name);
    }
    return kind;
}

const char *database_kind_file(const char *template, const char *image)
{
    const char *line = strstr(template, IMAGE_LINE);

    if (image == NULL || line == NULL) {
        return line != NULL ? template : NULL;
    }
    const char *old = line + strlen(IMAGE_LINE);
    return stack_format("%.*s%s%s", (int)(old - template), template, image,
                        old + strcspn(old, "\n"));
}

const char *database_upgrade_script(void)
{
    return fly_template_upgrade;
}

char *database_kind_url(const struct database_kind *kind, const char *app, const char *password)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    const size_t max = 3 * strlen(password) + 1;
    char *encoded = deploy_allocate(max);
    size_t size = 0;

    for (const char *at = password; *at != '\0'; at++) {
        fly_text_append(encoded, max, &size, strchr(plain, *at) != NULL ? "%c" : "%%%02X",
                        (unsigned char)*at);
    }
    return stack_format("%s://%s:%s@%s.internal:%u%s", kind->scheme, kind->user, encoded, app,
                        kind->port, kind->path);
}
