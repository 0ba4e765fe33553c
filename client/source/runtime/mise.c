#include "client/source/runtime/mise.h"

#include <stdio.h>
#include <string.h>

#include "client/source/detect/detect.h"

#define DIGITS "0123456789"

static const struct tool {
    const char *keys;
    size_t numbers;     /* of a version that count; later ones name compatible releases */
    const char *images; /* the versions whose official images a recipe can use */
    const char *latest; /* the range for "latest" and "lts"; "": any version */
} tools[APP_LANGUAGES] = {[APP_PYTHON] = {"python", 2, ">=3", ">=3.14"},
                          [APP_NODE] = {"node nodejs", 3, "*", ">=24"},
                          [APP_GO] = {"go golang", 2, ">=1.24", ""},
                          [APP_PHP] = {"php", 2, ">=7.4", ">=8.5"},
                          [APP_RUBY] = {"ruby", 3, "*", ">=4.0"},
                          [APP_RUST] = {"rust", 3, ">=1.89", ""},
                          [APP_JAVA] = {"java", 1, "8 || 11 || 17 || 21 || 25", "25"},
                          [APP_BUN] = {"bun", 3, "*", ""},
                          [APP_DENO] = {"deno", 3, ">=2", ""},
                          [APP_HUGO] = {"hugo hugo-extended", 3, ">=0.136", ""},
                          [APP_JEKYLL] = {"ruby", 3, "*", ">=3.4"}};

static enum fly_status read_file(struct app_file *file, const char *folder)
{
    return app_file_read_toml(file, folder,
                              app_has(folder, ".mise.toml") ? ".mise.toml" : "mise.toml");
}

static bool names_runtime(const char *key, enum app_language language)
{
    return strchr(key, '/') == NULL && detect_has_word(key, tools[language].keys);
}

static void note_ignored(const struct app_file *file, const json_t *table, const char *key,
                         const char *reason)
{
    app_note(file, toml_line(&file->toml, table, key), "%.64s is ignored: %s", key, reason);
}

/* A value is "22", ["22", "20"] or {version = "22"}. False: no image has that version. */
static bool take_version(const json_t *value, enum app_language language,
                         char out[static VERSION_TEXT_SIZE])
{
    const struct tool *tool = &tools[language];
    char text[VERSION_TEXT_SIZE];

    value = json_is_array(value) ? json_array_get(value, 0) : value;
    value = json_is_object(value) ? json_object_get(value, "version") : value;
    (void)app_value_text(value, text, sizeof text);
    if (detect_has_word(text, "latest lts stable system")) {
        (void)snprintf(out, VERSION_TEXT_SIZE, "%s",
                       strcmp(text, "system") == 0 ? "" : tool->latest);
        return true;
    }
    /* Java's versions may name a vendor, as in temurin-21. */
    const char *version = text + (language == APP_JAVA ? strcspn(text, DIGITS) : strspn(text, "v"));
    size_t size = strspn(version, DIGITS);
    for (size_t i = 1; i < tool->numbers && version[size] == '.'; i++) {
        size += 1 + strspn(version + size + 1, DIGITS "x");
    }
    (void)snprintf(out, VERSION_TEXT_SIZE, "%.*s", (int)size, version);
    (void)snprintf(text, sizeof text, "%.100s%s", out, strchr(out, '.') == NULL ? ".999" : "");
    return size > 0 && version_matches(tool->images, VERSION_NPM, text) == VERSION_YES;
}

const char *mise_find_version(struct app *app, const char *folder, enum app_language language,
                              char out[static VERSION_TEXT_SIZE])
{
    struct fly_error ignored = {0}; /* mise_note_unused reports it */
    struct app_file file = {.app = app, .error = &ignored};
    const bool follows = app_follows(app, "mise"); /* also if a new app gets the file later */
    const char *found = NULL;
    const char *key = NULL;
    const json_t *value = NULL;

    if (read_file(&file, folder) != FLY_OK) {
        return NULL;
    }
    json_t *table = json_object_get(file.toml.root, "tools");
    json_object_foreach(table, key, value)
    {
        if (found != NULL || !names_runtime(key, language)) {
            continue;
        }
        if (!follows) {
            note_ignored(&file, table, key,
                         "the app predates support for this file, so name the version in the "
                         "language's own file");
        } else if (take_version(value, language, out)) {
            found = file.name;
        } else {
            note_ignored(&file, table, key, "only a Dockerfile can use this version");
        }
    }
    toml_fini(&file.toml);
    return found;
}

static bool is_used(const char *key, const bool was_read[static APP_LANGUAGES])
{
    for (enum app_language l = APP_PYTHON; l < APP_LANGUAGES; l++) {
        if (was_read[l] && names_runtime(key, l)) {
            return true;
        }
    }
    return false;
}

void mise_note_unused(struct app *app, const char *folder,
                      const bool was_read[static APP_LANGUAGES])
{
    static const char reason[] = "only the versions of the app's languages are read";
    struct fly_error error = {0};
    struct app_file file = {.app = app, .error = &error};
    const enum fly_status status = read_file(&file, folder);
    const char *key = NULL;
    const json_t *value = NULL;

    if (status != FLY_OK) {
        if (status != FLY_NOT_FOUND) {
            app_note(&(struct app_file){.app = app, .name = "warning"}, 0,
                     "%.250s; the file is ignored", error.text);
        }
        return;
    }
    json_t *table = json_object_get(file.toml.root, "tools");
    json_object_foreach(table, key, value)
    {
        if (!is_used(key, was_read)) {
            note_ignored(&file, table, key, reason);
            app_fold_note(&file, key);
        }
    }
    json_object_foreach(file.toml.root, key, value)
    {
        if (value != table || !json_is_object(table)) {
            note_ignored(&file, file.toml.root, key, reason);
            app_fold_note(&file, key);
        }
    }
    toml_fini(&file.toml);
}
