/* flyrpc database update - redeploys a database's own file with a newer image of its variant. */
#include <string.h>

#include "client/apps/app_databases.h"
#include "client/command/database/commands.h"
#include "client/command/database/next_image.h"
#include "client/command/database/project_files.h"
#include "client/command/database/server_care.h"
#include "client/deploy/compose/stack.h"

enum { KEY_TO = 0x200, KEY_IMAGE, KEY_SNAPSHOT, KEY_SKIP, KEY_DOWNTIME };

struct update {
    struct command command;
    struct database database;
    struct deploy_request request;
    const char *to;
    const char *image;
};

static int check_versions(const struct update *u, const char *image, struct version next)
{
    const struct database *d = &u->database;
    const struct version live = next_image_version(d, d->app.previous);

    if (version_is_older(next, live)) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "%s runs version %s, and %s has the older version %s: nothing was "
                             "changed",
                             d->app.name, next_image_text(live), image, next_image_text(next));
    }
    if (d->kind->needs_dump && next.count > 0 && live.count > 0 && next.parts[0] != live.parts[0]) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "PostgreSQL %u cannot read the files of version %u: run `flyrpc "
                             "databases upgrade %s --to %u`",
                             next.parts[0], live.parts[0], d->app.name, next.parts[0]);
    }
    return EXIT_DONE;
}

/* A tag may lead to any version, so the image that was pulled decides. */
static int approve(const struct deploy_target *t, void *user)
{
    const struct update *u = user;
    const struct database *d = &u->database;
    const struct program *server = t->processes[0].program;
    const struct version next = next_image_version(d, server);

    if (next.count == 0 || next_image_version(d, d->app.previous).count == 0) {
        return deploy_refuse(
            t->command, DATABASE_REFUSED,
            "the images do not state their versions, so the new one may be older: "
            "to use it anyway, deploy the file of `flyrpc databases add %s --print-compose "
            "--name %s` with --pull always",
            d->kind->name, t->name);
    }
    return check_versions(u, server->workload.image->name, next);
}

static int update(struct update *u)
{
    const struct database *d = &u->database;
    const char *image = NULL;
    const char *text = NULL;
    int code = database_refuse_upgrading(d);

    code = code == EXIT_DONE ? next_image_choose(d, u->to, u->image, &image) : code;
    code = code == EXIT_DONE ? check_versions(u, image, version_of_image(image)) : code;
    if (code == EXIT_DONE && d->kind->needs_dump &&
        !version_same_flavour(image, database_image(d))) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "%s runs %s, and %s may have another C library, which sorts indexed "
                             "text differently: keep the tag's suffix until a major upgrade",
                             d->app.name, database_image(d), image);
    }
    if (code == EXIT_DONE && strcmp(image, database_image(d)) != 0) {
        code = database_file_with_image(d, image, &text);
    }
    if (code != EXIT_DONE) {
        return code;
    }
    u->request.approve = approve;
    u->request.approver = u;
    u->request.stays_stopped = true;
    request_add(&u->request, app_setting_named("pull"), stack_format("always"));
    code = database_redeploy(d, text, &u->request);
    return code == EXIT_DONE
               ? server_care_repair_collations(&d->app, d->kind, !database_is_stopped(&d->app))
               : code;
}

static void take(int key, const char *value, void *user)
{
    struct update *u = user;

    if (key == KEY_TO) {
        u->to = command_plain(value);
    } else if (key == KEY_IMAGE) {
        u->image = command_plain(value);
    } else {
        request_add(&u->request,
                    app_setting_named(key == KEY_SNAPSHOT ? "require-snapshot"
                                      : key == KEY_SKIP   ? "skip-snapshot"
                                                          : "allow-downtime"),
                    NULL);
    }
}

int database_update_command(int argc, char **argv)
{
    static struct update u;
    static const struct argp_option options[] = {
        {"to", KEY_TO, "VERSION", 0, "Put this version into the image's tag, such as 11.8", 0},
        {"image", KEY_IMAGE, "IMAGE", 0, "Use this tag of the same image", 0},
        {"require-snapshot", KEY_SNAPSHOT, NULL, 0, "Take a snapshot first (the default)", 0},
        DEPLOY_SKIP_SNAPSHOT_OPTION(KEY_SKIP),
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        {0}};
    const struct command_spec spec = {
        .name = "flyrpc databases update",
        .args_doc = "DATABASE",
        .doc =
            "Updates a database to the newest image of its tag, or to another version.\v"
            "The database keeps its variant and its settings. The command refuses an older "
            "version. If the new image sorts text differently, the command rebuilds PostgreSQL's "
            "indexes, and exits 1 if that fails. For a new major version of PostgreSQL, use "
            "'flyrpc databases upgrade'.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &u,
    };

    command_begin(&u.command, &spec, argc, argv);
    if (u.to != NULL && u.image != NULL) {
        command_usage("give either --to or --image");
    }
    const int code = database_open(&u.database, &u.command, u.command.words[0], DEPLOY_TO_CHANGE);
    return command_end(&u.command, code == EXIT_DONE ? update(&u) : code);
}
