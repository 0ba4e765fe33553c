#include "client/command/database/project_files.h"

#include <string.h>

#include "client/deploy/compose/stack.h"
#include "client/deploy/driver/driver.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/app_source.h"
#include "proto/model/container/env_names.h"

static json_t *kept_files(const struct database *d)
{
    return json_object_get(persistent_read_record(&d->app.previous->variables, ENV_SOURCE_RECORD),
                           "files");
}

static const char *text_of(const json_t *files, const char *path)
{
    return json_string_value(json_object_get(json_object_get(files, path), "text"));
}

/* A value that ends with a slash is followed by the rest of a path. */
static bool begins_with_value(const char *text, const char *value)
{
    return strncmp(text, value, strlen(value)) == 0 &&
           (value[strlen(value) - 1] == '/' || strchr("\"' \r\n", text[strlen(value)]) != NULL);
}

const char *database_file_replace(const char *text, const char *key, const char *old,
                                  const char *new)
{
    const char *found = NULL;

    for (const char *at = strstr(text, key); at != NULL; at = strstr(at + 1, key)) {
        const char *value = at + strlen(key) + strspn(at + strlen(key), "\"'");
        if (begins_with_value(value, old)) {
            if (found != NULL) {
                return NULL;
            }
            found = value;
        }
    }
    return found != NULL
               ? stack_format("%.*s%s%s", (int)(found - text), text, new, found + strlen(old))
               : NULL;
}

/* The image of a second file that sets nothing else; NULL: it is another kind of file. */
static const char *find_overriding_image(const struct database *d, const char *override)
{
    json_t *parsed = persistent_hold(json_loads(override, 0, NULL));
    const char *image = NULL;

    return json_unpack_ex(parsed, NULL, JSON_STRICT, "{s:{s:{s:s}}}", "services", d->kind->name,
                          "image", &image) == 0
               ? image
               : NULL;
}

int database_file_read(const struct database *d, const char **text)
{
    const json_t *files = kept_files(d);
    const char *override = text_of(files, DATABASE_OVERRIDE_FILE);

    *text = text_of(files, DATABASE_FILE);
    if (*text != NULL && override != NULL && !database_is_upgrading(d)) {
        const char *image = find_overriding_image(d, override);
        *text = image != NULL ? database_kind_file(*text, image) : NULL;
    }
    if (*text == NULL) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "the release of %s does not keep a single " DATABASE_FILE
                             ": edit the files that you deployed, and deploy them again",
                             d->app.name);
    }
    return EXIT_DONE;
}

static void say_other_files(const struct database *d)
{
    json_t *files = kept_files(d);
    const char *path = NULL;
    const json_t *entry = NULL;

    json_object_foreach(files, path, entry)
    {
        if (strcmp(path, DATABASE_FILE) != 0 && strcmp(path, DATABASE_OVERRIDE_FILE) != 0) {
            command_say(d->app.command, "warning: the project also needs its file %s", path);
        }
    }
}

int database_file_print(struct command *command, const struct database_kind *kind, const char *name)
{
    static struct database d;
    const char *text = NULL;
    int code = database_open(&d, command, name, DEPLOY_TO_READ);

    if (code == EXIT_DONE && d.kind != kind) {
        return deploy_refuse(command, DATABASE_REFUSED,
                             "%s is a database of `flyrpc databases add %s`", name, d.kind->name);
    }
    code = code == EXIT_DONE ? database_refuse_upgrading(&d) : code;
    code = code == EXIT_DONE ? database_file_read(&d, &text) : code;
    if (code == EXIT_DONE) {
        say_other_files(&d);
        (void)fputs(text, stdout);
    }
    return code;
}

int database_file_with_image(const struct database *d, const char *image, const char **text)
{
    const int code = database_file_read(d, text);

    if (code != EXIT_DONE) {
        return code;
    }
    *text = database_file_replace(*text, "image: ", database_image(d), image);
    if (*text == NULL) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "the file of %s does not have exactly one line `image: %s`: see "
                             "`flyrpc databases add %s --print-compose --name %s`",
                             d->app.name, database_image(d), d->kind->name, d->app.name);
    }
    return EXIT_DONE;
}

int database_redeploy(const struct database *d, const char *text, struct deploy_request *request)
{
    const struct program *live = d->app.previous;
    char *version = deploy_allocate(APP_SOURCE_VERSION_SIZE);
    json_t *edits = persistent_hold(json_object());

    app_source_version(
        &(struct app_source){&live->workload, live->variables.list, live->variables.count},
        version);
    if (text != NULL) {
        (void)json_object_set_new(edits, DATABASE_FILE, json_string(text));
        (void)json_object_set_new(edits, DATABASE_OVERRIDE_FILE, json_null());
    }
    (void)json_object_update(edits, request->edits);
    request->edits = edits;
    request->source_version = version;
    request_add(request, app_setting_named("name"), stack_format("%s", d->app.name));
    return deploy_run(d->app.command, request);
}
