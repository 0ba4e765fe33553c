#include "client/source/detect/setup_notes.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"

#define VARIABLE_SAMPLES "@(?(.)env[._-]@(example|sample|dist|template)|?(.)@(example|sample).env)"
#define KEY_VARIABLES                                                                              \
    "@(?(@(APP|AUTH|NEXTAUTH|?(*_)@(COOKIE|JWT|SESSION))_)SECRET?(_KEY)|ENCRYPTION_KEY)"

static bool matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* Some apps sign their sessions with an empty or well-known key unless they get one, which no
 * request can show. `prefix` begins each line that declares a variable. */
static void note_keys(struct app *app, const char *folder, const char *path, const char *prefix)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    char *rest = NULL;

    FLY_CHECK(text != NULL);
    char *line =
        app_read(folder, path, text, &ignored) == FLY_OK ? strtok_r(text, "\r\n", &rest) : NULL;
    for (; line != NULL; line = strtok_r(NULL, "\r\n", &rest)) {
        if (strncmp(line, prefix, strlen(prefix)) != 0 || strlen(line) >= APP_WORD_SIZE) {
            continue;
        }
        char *name = line + strlen(prefix);
        name[strcspn(name, "= ")] = '\0';
        if (matches(KEY_VARIABLES, name)) {
            app_note(&(struct app_file){.app = app, .name = path}, 0,
                     "without %s, the app may use a key that anyone can guess: if you have not set "
                     "it, add it to the app's secrets before the first use, as this file describes",
                     name);
        }
    }
    free(text);
}

static int is_variable_sample(const struct dirent *entry)
{
    return matches(VARIABLE_SAMPLES, entry->d_name);
}

static void note_declared_keys(struct app *app, const char *folder)
{
    struct dirent **entries = NULL;
    const int count = scandir(folder, &entries, is_variable_sample, alphasort);

    for (int i = 0; i < count; i++) {
        note_keys(app, folder, entries[i]->d_name, "");
        free(entries[i]);
    }
    free((void *)entries);
    if (app_has_dockerfile(app)) {
        note_keys(app, folder, app->build, "ENV ");
    }
}

static void note_migrations(struct app *app, const char *folder)
{
    static const struct {
        const char *file;
        const char *framework; /* that file names it */
        const char *command;
    } tools[] = {{"manage.py", "django", "python3 manage.py migrate"},
                 {"artisan", "Illuminate", "php artisan migrate --force"}};

    if (app->release[0] != '\0' || app->command != NULL || app_runs(app, "migrate")) {
        return;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(tools); i++) {
        if (detect_contains(folder, tools[i].file, tools[i].framework)) {
            app_note(
                &(struct app_file){.app = app, .name = tools[i].file}, 0,
                "no release command runs migrations: add `release: %s` to a Procfile; it needs "
                "a database server, or SQLite in a volume",
                tools[i].command);
        }
    }
}

static void note_ignored_rules(struct app *app, const char *folder)
{
    const char *root = app->kind == APP_SITE ? app->site : app->document_root;
    char rules[2 * APP_WORD_SIZE];

    (void)snprintf(rules, sizeof rules, "%s%s.htaccess", root, root[0] != '\0' ? "/" : "");
    if ((app->kind == APP_SITE || app->language == APP_PHP) && app_has(folder, rules)) {
        app_note(&(struct app_file){.app = app, .name = "warning"}, 0,
                 "%.100s is ignored, so it protects no file: only Apache reads it%s", rules,
                 app->kind == APP_SITE ? "" : ", which serves a PHP app without a start command");
    }
}

void setup_notes_add(struct app *app, const char *folder)
{
    if (app->kind != APP_IMAGE && app->kind != APP_SITE) {
        note_declared_keys(app, folder);
    }
    if (app->kind == APP_IMAGE || app_has_dockerfile(app)) {
        return;
    }
    const char *nested = detect_find_nested_dockerfile(folder);
    if (nested != NULL) {
        app_note(&(struct app_file){.app = app, .name = nested}, 0,
                 "this file is ignored: a deploy builds only the top-level Dockerfile, or the one "
                 "that build.dockerfile names in flylight.toml");
    }
    note_migrations(app, folder);
    if (!app_runs(app, "apache2-foreground")) {
        note_ignored_rules(app, folder);
    }
}
