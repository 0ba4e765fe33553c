/* other_files - reports the settings in configuration files that a deploy does not read. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/compose/compose.h"
#include "client/source/detect/app_parts.h"
#include "client/source/detect/detect.h"
#include "proto/base/check.h"
#include "proto/model/word_list.h"

#define FOREIGN "it configures another platform or tool"
#define BUILDPACKS "buildpacks are not supported"

enum syntax { WHOLE, JSON, YAML };

static const struct {
    const char *name;
    enum syntax syntax;
    const char *advice;
} files[] = {
    {"app.json", JSON, FOREIGN},
    {"captain-definition", JSON, "use a Dockerfile, a Procfile or build.image in flylight.toml"},
    {"heroku.yml", YAML, FOREIGN},
    {"Staticfile", YAML, "only root is supported, and only for a static site"},
    {"CHECKS", WHOLE, "use [[http_service.checks]] in flylight.toml"},
    {"DOKKU_SCALE", WHOLE, "use count in [processes] of flylight.toml"},
    {"Aptfile", WHOLE, "install these packages in a Dockerfile"},
    {".buildpacks", WHOLE, BUILDPACKS},
    {"static.json", WHOLE, "a static site has no such settings"},
    {"_redirects", WHOLE, "a static site has no such settings"},
    {"_headers", WHOLE, "a static site has no such settings"},
    {"app.yaml", WHOLE, FOREIGN},
    {"render.yaml", WHOLE, FOREIGN},
    {"railway.json", WHOLE, FOREIGN},
    {"railway.toml", WHOLE, FOREIGN},
    {"nixpacks.toml", WHOLE, FOREIGN},
    {"netlify.toml", WHOLE, FOREIGN},
    {"vercel.json", WHOLE, FOREIGN},
    {"fly.json", WHOLE, FOREIGN},
    {"fly.yaml", WHOLE, FOREIGN},
    {"config/deploy.yml", WHOLE, FOREIGN},
};

static const struct {
    const char *keys;
    const char *advice;
} advice_by_key[] = {
    {"env", "use [env] in flylight.toml, or 'flyrpc secrets set'"},
    {"cron", "use [cron] in flylight.toml"},
    {"formation, run", "use [processes] in flylight.toml"},
    {"healthchecks", "use [[http_service.checks]] in flylight.toml"},
    {"scripts, release", "use release_command in [deploy] of flylight.toml"},
    {"addons", "add a database in the dashboard or with `flyrpc databases add`, and any other "
               "service as an app"},
};

/* A top-level key and its value, or the whole file. */
struct section {
    const struct app_file *file;
    const char *advice;
    char key[WORD_LIST_WORD_SIZE]; /* "": the whole file */
    unsigned first;                /* 0: no section has begun */
    unsigned last;
};

/* NULL: Flylight has no such setting. */
static const char *advice_for(const struct section *s)
{
    char word[WORD_LIST_WORD_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(advice_by_key); i++) {
        for (const char *at = advice_by_key[i].keys; word_list_next(&at, word);) {
            if (strcmp(word, s->key) == 0) {
                return advice_by_key[i].advice;
            }
        }
    }
    return NULL;
}

static void report(const struct section *s)
{
    const bool site_root = strcmp(s->file->name, "Staticfile") == 0 &&
                           strcmp(s->key, "root") == 0 && s->file->app->kind == APP_SITE;
    const char *advice = advice_for(s);
    char name[APP_WORD_SIZE];

    if (s->first == 0 || site_root) {
        return;
    }
    (void)snprintf(name, sizeof name, s->last > s->first ? "%s:%u-%u" : "%s:%u", s->file->name,
                   s->first, s->last);
    app_note(&(struct app_file){.app = s->file->app, .name = name}, 0, "%s is ignored: %s",
             s->key[0] != '\0' ? s->key : "this file", advice != NULL ? advice : s->advice);
    if (advice == NULL && s->key[0] != '\0') {
        app_fold_note(s->file, s->key);
    }
}

static void begin(struct section *s, const char *key, size_t size, unsigned line)
{
    report(s);
    (void)snprintf(s->key, sizeof s->key, "%.*s", (int)size, key);
    s->first = s->last = line;
}

/* Finds the top-level keys only. It accepts any text, because no value is used. */
static void scan_json(struct section *s, const char *text)
{
    unsigned line = 1;
    int depth = 0;

    for (const char *at = text; *at != '\0'; at++) {
        line += *at == '\n';
        depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        if (*at == '"') {
            const char *word = at + 1;
            while (at[1] != '\0' && at[1] != '\n' && *++at != '"') {
                at += *at == '\\' && at[1] != '\0' && at[1] != '\n';
            }
            if (depth == 1 && *at == '"' && at >= word &&
                at[1 + strspn(at + 1, " \t\r\n")] == ':') {
                begin(s, word, (size_t)(at - word), line);
            }
        }
        s->last = depth > 0 && strchr(" \t\r\n", *at) == NULL ? line : s->last;
    }
}

static void scan_lines(struct section *s, const char *text, bool by_key)
{
    for (unsigned line = 1; *text != '\0'; line++) {
        const size_t indent = strspn(text, " \t\r");
        const size_t size = strcspn(text, ":\n");
        if (strchr("#\n", text[indent]) == NULL && strncmp(text, "---", 3) != 0) {
            const bool is_key = by_key && indent == 0 && text[0] != '-' && text[size] == ':';
            if (is_key || s->first == 0) {
                begin(s, text, is_key ? size : 0, line);
            }
            s->last = line;
        }
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
}

static void note_file(struct app *app, const char *folder, const char *name, enum syntax syntax,
                      const char *advice)
{
    struct fly_error ignored = {0};
    const struct app_file file = {.app = app, .name = name, .error = &ignored};
    struct section s = {.file = &file, .advice = advice};
    char *text = malloc(APP_FILE_MAX);

    FLY_CHECK(text != NULL);
    const enum fly_status status = app_read(folder, name, text, &ignored);
    if (status == FLY_OK && syntax == JSON) {
        scan_json(&s, text);
    }
    if (status == FLY_OK && s.first == 0) {
        scan_lines(&s, text, syntax == YAML);
    } else if (status != FLY_OK && status != FLY_NOT_FOUND) {
        s.first = 1;
    }
    report(&s);
    free(text);
}

static void note_compose_file(struct app *app, const char *folder, const char *name)
{
    json_t *options = compose_file_options(folder, name);
    json_t *advice =
        json_sprintf("to deploy its services instead, use %s", json_string_value(options));

    note_file(app, folder, name, WHOLE, json_string_value(advice));
    json_decref(advice);
    json_decref(options);
}

void app_note_other_files(struct app *app, const char *folder)
{
    static const char *const compose_files[] = {"compose.yaml", "compose.yml",
                                                "docker-compose.yaml", "docker-compose.yml"};
    const bool has_own = app_has(folder, "flylight.toml");

    if (has_own) {
        note_file(app, folder, "fly.toml", WHOLE, "flylight.toml is read instead");
    }
    if (has_own || app_has(folder, "fly.toml")) {
        note_file(app, folder, "shipwreck.toml", WHOLE,
                  has_own ? "flylight.toml is read instead" : "fly.toml is read instead");
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        note_file(app, folder, files[i].name, files[i].syntax, files[i].advice);
    }
    const char *other = detect_find_other_dockerfile(folder);
    if (other != NULL && app->build[0] == '\0' && app->kind != APP_IMAGE) {
        note_file(app, folder, other, WHOLE, "to build it instead, rename it to Dockerfile");
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(compose_files); i++) {
        if (!app->declines_compose && app_has(folder, compose_files[i])) {
            note_compose_file(app, folder, compose_files[i]);
        }
    }
}
