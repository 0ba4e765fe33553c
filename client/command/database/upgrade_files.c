#include "client/command/database/upgrade_files.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/command/database/project_files.h"
#include "client/deploy/compose/stack.h"
#include "client/deploy/kept/persistent.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"

#define SCRIPT_FILE "flylight-upgrade.sh"
#define SCRIPT_MOUNT "./" SCRIPT_FILE ":" UPGRADE_SCRIPT ":ro"

/* The key of the app's volume in its Compose file. */
static const char *key_of(const struct database *d, const char *volume)
{
    return volume + strlen(d->app.name) + strlen("_");
}

/* Compose would take a single $ for a variable. */
static json_t *literal(const char *text)
{
    char *escaped = deploy_allocate(2 * strlen(text) + 1);
    size_t size = 0;

    for (const char *at = text; *at != '\0'; at++) {
        escaped[size++] = *at;
        if (*at == '$') {
            escaped[size++] = '$';
        }
    }
    return json_string(escaped);
}

static json_t *server_command(const Fly__V1__Workload *w)
{
    json_t *words = json_array();

    for (size_t i = 0; i < w->n_command; i++) {
        (void)json_array_append_new(words, literal(w->command[i]));
    }
    return words;
}

/* The cluster runs a schedule only in the live release, which tells the script that it may serve.
 * NULL: the names are too long for a schedule's queue. */
static const char *describe_schedule(const struct database *d)
{
    if (strlen(stack_format(APP_CRON_QUEUE "%s.%s", d->app.owner, d->app.name)) >= APP_QUEUE_SIZE) {
        command_say(d->app.command,
                    "warning: the name of %s is too long for a schedule, so the database stays "
                    "down if this command is interrupted after the copy: repeat it then",
                    d->app.name);
        return NULL;
    }
    return "# * * * * *\nsh " UPGRADE_SCRIPT " live";
}

static json_t *describe_target(const struct database *d, const struct upgrade_plan *plan,
                               json_t *mounts)
{
    json_t *environment = json_pack("{s:s,s:s*}", "NEW_VERSION", stack_format("%u", plan->major),
                                    APP_CRON_VARIABLE "upgrade", describe_schedule(d));

    return json_pack("{s:[s,s,s],s:o,s:o,s:O,s:{s:[s,s,s,s],s:s,s:s}}", "entrypoint", "sh",
                     UPGRADE_SCRIPT, "target", "command",
                     server_command(&d->app.previous->workload), "environment", environment,
                     "volumes", mounts, "healthcheck", "test", "CMD", "sh", UPGRADE_SCRIPT,
                     "health", "interval", "2s", "start_period", "23h");
}

static json_t *describe_source(const struct database *d, json_t *mounts)
{
    const struct program *live = d->app.previous;
    const Fly__V1__Variable *user = variables_get(&live->variables, "POSTGRES_USER");
    const char *runs_as = live->workload.image->user;
    json_t *unused = json_array(); /* the image's VOLUME paths would get new volumes */

    for (size_t i = 0; i < live->workload.n_volumes; i++) {
        (void)json_array_append_new(unused, literal(live->workload.volumes[i]->path));
    }
    return json_pack("{s:s,s:s*,s:s,s:[s,s,s],s:{s:o,s:o},s:O,s:o,s:s,s:{s:b}}", "image",
                     database_image(d), "user", runs_as[0] != '\0' ? runs_as : NULL, "restart",
                     "no", "entrypoint", "sh", UPGRADE_SCRIPT, "source", "environment",
                     "POSTGRES_USER", literal(user != NULL ? user->value : "postgres"), "PGDATA",
                     literal(variables_get(&live->variables, "PGDATA")->value), "volumes", mounts,
                     "tmpfs", unused, "shm_size", "256m", "healthcheck", "disable", true);
}

static json_t *describe_copy(const struct database *d, const struct upgrade_plan *plan)
{
    const char *old = key_of(d, plan->old_volume);
    const char *work = key_of(d, plan->work_volume);
    json_t *mounts = persistent_hold(json_pack("[s,s,s]", stack_format("%s:/old:ro", old),
                                               stack_format("%s:/upgrade", work), SCRIPT_MOUNT));
    json_t *override = persistent_hold(json_pack(
        "{s:{s:o,s:o},s:{s:{},s:{}}}", "services", d->kind->name, describe_target(d, plan, mounts),
        DATABASE_UPGRADE_SERVICE, describe_source(d, mounts), "volumes", old, work));
    const size_t size = json_dumpb(override, NULL, 0, JSON_INDENT(2));
    char *text = deploy_allocate(size + 1);

    FLY_CHECK(size > 0 && json_dumpb(override, text, size, JSON_INDENT(2)) == size);
    return persistent_hold(json_pack("{s:s,s:s}", DATABASE_OVERRIDE_FILE, text, SCRIPT_FILE,
                                     database_upgrade_script()));
}

int upgrade_files_make(const struct database *d, const struct upgrade_plan *plan, const char **text,
                       json_t **edits)
{
    const char *old = key_of(d, plan->old_volume);
    const char *new = key_of(d, plan->new_volume);
    const int code = database_file_with_image(d, plan->image, text);

    if (code != EXIT_DONE) {
        return code;
    }
    const char *mounted =
        database_file_replace(*text, "- ", stack_format("%s:/", old), stack_format("%s:/", new));
    *text = mounted != NULL ? database_file_replace(mounted, "\n  ", stack_format("%s:", old),
                                                    stack_format("%s:", new))
                            : NULL;
    if (*text == NULL || d->app.live->n_processes != 1) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "the file of %s must have one service, which mounts its volume as "
                             "`flyrpc databases add postgres --print-compose` shows",
                             d->app.name);
    }
    *edits = describe_copy(d, plan);
    return EXIT_DONE;
}

json_t *upgrade_files_remove(void)
{
    return persistent_hold(json_pack("{s:n}", SCRIPT_FILE));
}
