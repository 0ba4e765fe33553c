#include "client/source/detect/setup_notes.h"

#include <dirent.h>
#include <fnmatch.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/sources.h"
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

struct hash_search {
    struct app *app;
    char root[PATH_MAX];
    regex_t pattern;
};

static void note_hash(void *user, const char *path, const char *text)
{
    const struct hash_search *s = user;
    char marker[APP_WORD_SIZE];

    (void)snprintf(marker, sizeof marker, "%s.public", path);
    if (text != NULL && !app_has(s->root, marker) && regexec(&s->pattern, text, 0, NULL, 0) == 0) {
        app_note(
            &(struct app_file){.app = s->app, .name = path}, 0,
            "Apache answers 403 for this file, which has a password hash: " PASSWORD_HASH_ADVICE);
    }
}

static void note_hashes(struct app *app, const char *folder)
{
    struct hash_search s = {.app = app};

    (void)snprintf(s.root, sizeof s.root, "%s/%s", folder, app->document_root);
    FLY_CHECK(regcomp(&s.pattern, PASSWORD_HASH_PATTERN, REG_EXTENDED | REG_ICASE | REG_NOSUB) ==
              0);
    sources_walk(s.root, ".csv .dat .json .txt .xml", note_hash, &s);
    regfree(&s.pattern);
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
    if (app_runs(app, "apache2-foreground")) {
        note_hashes(app, folder);
    } else {
        note_ignored_rules(app, folder);
    }
}
