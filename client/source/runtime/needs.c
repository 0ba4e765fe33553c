#include "client/source/runtime/needs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/runtime/mise.h"
#include "proto/base/check.h"

#define HUB "docker.io/library/"
#define DIGITS "0123456789"

const struct runtime runtimes[APP_LANGUAGES] = {
    [APP_PYTHON] = {"Python",
                    "python3",
                    "pip3",
                    HUB "python:",
                    "",
                    {"3.12", "3.13", "3.11", "3.14", "3.10", "3.9", "3.8"}},
    [APP_NODE] = {"Node.js", "node", "npm", HUB "node:", "", {"22", "24", "20", "18", "16", "14"}},
    [APP_GO] = {"Go", "go", NULL, HUB "golang:", "-trixie", {"1"}},
    [APP_PHP] = {"PHP",
                 "php",
                 NULL,
                 HUB "php:",
                 "-apache",
                 {"8.3", "8.4", "8.5", "8.2", "8.1", "8.0", "7.4"}},
    [APP_RUBY] = {"Ruby", "ruby", NULL, HUB "ruby:", "", {"3.3", "3.4", "4.0", "3.2", "3.1"}},
    [APP_RUST] = {"Rust", "cargo", NULL, HUB "rust:", "-trixie", {"1"}},
    [APP_JAVA] = {"Java", "java", NULL, HUB "eclipse-temurin:", "-jre", {"21"}},
    [APP_BUN] = {"Bun", "bun", NULL, "docker.io/oven/bun:", "", {"1"}},
    [APP_DENO] = {"Deno", "deno", NULL, "docker.io/denoland/deno:", "", {"debian"}},
    [APP_HUGO] = {"Hugo", "hugo", NULL, "ghcr.io/gohugoio/hugo:", "", {"latest"}},
    [APP_JEKYLL] = {"Ruby", "ruby", NULL, HUB "ruby:", "", {"3.3", "3.4", "3.2", "3.1"}},
};

bool runtime_is_used(const struct app *app, enum app_language language)
{
    const bool own_packages = app->generated && app_installs_without_npm(app);

    if (language == APP_NODE && app->language == APP_BUN && app->generated) {
        return !app_runs(app, "bun bunx") || app_runs(app, "node npm npx");
    }
    if (language == APP_NODE) {
        return !own_packages &&
               (app->npm[0] != '\0' || app_runs(app, "node npm npx") || app_is_from_package(app));
    }
    if (language == APP_PYTHON) {
        return !own_packages && (app->pip[0] != '\0' || app_runs(app, "python python3"));
    }
    if (language == APP_GO) {
        return !own_packages && strstr(app->build_npm, "run go ") != NULL;
    }
    return language == app->language && app->generated;
}

struct reader {
    struct app *app;
    const char *folder;
    enum app_language language;
    struct version_needs *needs;
    char *text; /* APP_FILE_MAX bytes */
};

static enum version_match add_quietly(const struct reader *r, const char *source, const char *range)
{
    struct version_need need = {.syntax = r->language == APP_PHP ? VERSION_COMPOSER
                                          : r->language == APP_NODE || r->language == APP_BUN
                                              ? VERSION_NPM
                                              : VERSION_PYTHON};

    if (strlen(range) >= sizeof need.range) {
        return VERSION_INVALID;
    }
    (void)snprintf(need.source, sizeof need.source, "%s", source);
    (void)snprintf(need.range, sizeof need.range, "%s", range);
    for (const char *at = range; *at != '\0'; at++) { /* it appears in messages and comments */
        if (*at < ' ' || *at > '~') {
            return VERSION_INVALID;
        }
    }
    return version_needs_add(r->needs, &need);
}

/* `range` may be NULL or empty. */
static void add(const struct reader *r, const char *source, const char *range)
{
    const struct app_file file = {.app = r->app, .name = "warning"};
    const char *name = runtimes[r->language].name;
    const enum version_match added =
        range != NULL && range[0] != '\0' ? add_quietly(r, source, range) : VERSION_YES;

    if (added == VERSION_INVALID) {
        app_note(&file, 0, "%s is ignored: '%.60s' is not a version of %s", source, range, name);
    } else if (added == VERSION_NO && r->needs->count > 0) {
        app_note(&file, 0, "%s requires %s %s, which is ignored, because %s requires %s", source,
                 name, range, r->needs->list[0].source, r->needs->list[0].range);
    } else if (added == VERSION_NO) {
        app_note(&file, 0, "%s requires %s %s, which is ignored, because no known version fits",
                 source, name, range);
    }
}

/* The rest of the first line that begins with `key`, without a comment; "": there is none. */
static char *find_line(const struct reader *r, const char *name, const char *key)
{
    struct fly_error ignored = {0};
    char *rest = NULL;

    if (app_read(r->folder, name, r->text, &ignored) != FLY_OK) {
        r->text[0] = '\0';
    }
    for (char *line = strtok_r(r->text, "\r\n", &rest); line != NULL;
         line = strtok_r(NULL, "\r\n", &rest)) {
        line += strspn(line, " \t");
        line[strcspn(line, "#")] = '\0';
        if (line[0] != '\0' && strncmp(line, key, strlen(key)) == 0) {
            return line + strlen(key) + strspn(line + strlen(key), " \t");
        }
    }
    r->text[0] = '\0';
    return r->text;
}

/* The first word of that, without the prefix. */
static char *find_word(const struct reader *r, const char *name, const char *key,
                       const char *prefix)
{
    char *word = find_line(r, name, key);

    word += strspn(word, "= \t\"'");
    word[strcspn(word, " \t\"'")] = '\0';
    return word + (strncmp(word, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0);
}

/* The caller frees the value. NULL: the file is missing or invalid. A lock file may be large. */
static json_t *load_json(const struct reader *r, const char *name)
{
    char path[APP_TEXT_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", r->folder, name);
    return app_has(r->folder, name) ? json_load_file(path, 0, NULL) : NULL;
}

static const char *member(const json_t *object, const char *outer, const char *inner)
{
    return json_string_value(json_object_get(json_object_get(object, outer), inner));
}

/* Calls `take` for each line of a file of any size. */
static void each_line(const struct reader *r, const char *name,
                      void (*take)(const struct reader *r, const char *name, char *line))
{
    char path[APP_TEXT_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", r->folder, name);
    FILE *file = app_has(r->folder, name) ? fopen(path, "re") : NULL;
    while (file != NULL && fgets(r->text, APP_FILE_MAX, file) != NULL) {
        take(r, name, r->text);
    }
    if (file != NULL) {
        (void)fclose(file);
    }
}

static void add_mise(const struct reader *r)
{
    char range[VERSION_TEXT_SIZE];
    const char *file = mise_find_version(r->app, r->folder, r->language, range);

    if (file != NULL) {
        add(r, file, range);
    }
}

/* --- Node.js and Bun --- */

static void add_node_pin(const struct reader *r, const char *name, const char *key)
{
    static const char *const aliases[][2] = {
        {"lts/fermium", "14"}, {"lts/gallium", "16"}, {"lts/hydrogen", "18"}, {"lts/iron", "20"},
        {"lts/jod", "22"},     {"lts/krypton", "24"}, {"lts/*", ">=24"},      {"lts", ">=24"},
        {"node", ">=24"},      {"stable", ">=24"},    {"latest", ">=24"},     {"system", ""}};
    const char *pin = find_word(r, name, key, "");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(aliases); i++) {
        pin = strcasecmp(pin, aliases[i][0]) == 0 ? aliases[i][1] : pin;
    }
    add(r, name, pin);
}

/* Package managers only warn about these ranges. Abandoned packages often exclude versions on which
 * they work, so a range counts only if it allows a maintained version. */
static void add_locked(const struct reader *r, const char *source, const char *range)
{
    if (range != NULL && (version_matches(range, VERSION_NPM, "22.999") == VERSION_YES ||
                          version_matches(range, VERSION_NPM, "24.999") == VERSION_YES ||
                          strncmp(range, ">=", 2) == 0)) {
        (void)add_quietly(r, source, range);
    }
}

static void read_npm_lock(const struct reader *r, const char *name)
{
    const bool dev = strstr(r->app->npm, "--omit=dev") == NULL;
    json_t *lock = load_json(r, name);
    char source[VERSION_TEXT_SIZE];
    const char *path = NULL;
    const json_t *package = NULL;

    json_object_foreach(json_object_get(lock, "packages"), path, package)
    {
        static const char plain[] = "abcdefghijklmnopqrstuvwxyz" DIGITS "@/._-";
        const char *own = strstr(path, "node_modules/");
        if (own != NULL && !json_is_true(json_object_get(package, "optional")) &&
            (dev || !json_is_true(json_object_get(package, "dev")))) {
            own += strlen("node_modules/");
            (void)snprintf(source, sizeof source, "%.*s in %s", (int)strspn(own, plain), own, name);
            add_locked(r, source, member(package, "engines", "node"));
        }
    }
    json_decref(lock);
}

/* "    engines: {node: '>=18', npm: '>=9'}" */
static void take_pnpm_line(const struct reader *r, const char *name, char *line)
{
    char *range = strncmp(line, "    engines: {", 14) == 0 ? strstr(line, "node: ") : NULL;
    char source[VERSION_TEXT_SIZE];

    if (range != NULL) {
        range += strlen("node: ");
        range += strspn(range, "'\"");
        range[strcspn(range, "'\",}")] = '\0';
        (void)snprintf(source, sizeof source, "a package in %s", name);
        add_locked(r, source, range);
    }
}

static void read_node(const struct reader *r)
{
    json_t *package = load_json(r, "package.json");

    add_node_pin(r, ".nvmrc", "");
    add_node_pin(r, ".node-version", "");
    add_node_pin(r, ".tool-versions", "nodejs ");
    add(r, "package.json", member(package, "engines", "node"));
    if (strstr(r->app->npm, "run npm ci") != NULL) {
        read_npm_lock(r, app_has(r->folder, "npm-shrinkwrap.json") ? "npm-shrinkwrap.json"
                                                                   : "package-lock.json");
    } else if (strstr(r->app->npm, "run pnpm ") != NULL) {
        each_line(r, "pnpm-lock.yaml", take_pnpm_line);
    }
    json_decref(package);
}

static void read_bun(const struct reader *r)
{
    json_t *package = load_json(r, "package.json");
    const char *manager = json_string_value(json_object_get(package, "packageManager"));

    add(r, ".bun-version", find_word(r, ".bun-version", "", ""));
    add(r, "package.json", manager != NULL && strncmp(manager, "bun@", 4) == 0 ? manager + 4 : "");
    add(r, "package.json", member(package, "engines", "bun"));
    json_decref(package);
}

/* --- Python --- */

/* Patch releases are compatible, so only the major and minor version must match. */
static void add_python_pin(const struct reader *r, const char *name, const char *key)
{
    char *pin = find_word(r, name, key, "python-");
    char *dot = strchr(pin, '.');

    if (dot != NULL && strspn(pin, DIGITS) == (size_t)(dot - pin)) {
        dot[1 + strspn(dot + 1, DIGITS)] = '\0';
    }
    if (pin[0] == '2') {
        app_note(&(struct app_file){.app = r->app, .name = "warning"}, 0,
                 "%s requires Python %.20s, which is ignored: only a Dockerfile can use Python 2",
                 name, pin);
    } else {
        add(r, name, strcmp(pin, "system") == 0 ? "" : pin);
    }
}

/* uv records the range of the whole lock file, and PDM that of each package. */
static void take_python_lock_line(const struct reader *r, const char *name, char *line)
{
    const char *key = name[0] == 'u' ? "requires-python = \"" : "requires_python = \"";

    if (strncmp(line, key, strlen(key)) == 0) {
        char *range = line + strlen(key);
        range[strcspn(range, "\"")] = '\0';
        (void)add_quietly(r, name, range);
    }
}

static void read_python(const struct reader *r)
{
    struct fly_error ignored = {0};
    struct toml toml;

    add_python_pin(r, ".python-version", "");
    add_python_pin(r, "runtime.txt", "");
    add_python_pin(r, ".tool-versions", "python ");
    add(r, "Django", r->app->django_major >= 6 ? ">=3.12" : "");
    if (app_read(r->folder, "pyproject.toml", r->text, &ignored) == FLY_OK &&
        toml_read(&toml, r->text, &ignored) == FLY_OK) {
        const json_t *poetry = json_object_get(json_object_get(toml.root, "tool"), "poetry");
        add(r, "pyproject.toml", member(toml.root, "project", "requires-python"));
        add(r, "pyproject.toml", member(poetry, "dependencies", "python"));
        toml_fini(&toml);
    }
    if (strstr(r->app->pip, "run pipenv ") != NULL) {
        add_python_pin(r, "Pipfile", "python_version");
    } else if (strstr(r->app->pip, "run uv ") != NULL) {
        each_line(r, "uv.lock", take_python_lock_line);
    } else if (strstr(r->app->pip, "run pdm ") != NULL) {
        each_line(r, "pdm.lock", take_python_lock_line);
    }
}

/* --- the others --- */

static void read_go(const struct reader *r)
{
    const char *least = find_word(r, "go.mod", "go ", "");
    char range[VERSION_TEXT_SIZE];

    (void)snprintf(range, sizeof range, ">=%.40s", least);
    add(r, "go.mod", least[0] != '\0' ? range : "");
}

/* ruby ">= 3.1", "< 3.4" */
static void add_gemfile(const struct reader *r)
{
    const char *line = find_line(r, "Gemfile", "ruby ");
    char range[VERSION_TEXT_SIZE] = "";
    size_t size = 0;

    while ((*line == '"' || *line == '\'') && size + 2 < sizeof range) {
        const size_t length = strcspn(++line, "\"'");
        (void)snprintf(range + size, sizeof range - size, "%s%.*s", size > 0 ? ", " : "",
                       (int)length, line);
        size = strlen(range);
        line += length + (line[length] != '\0');
        line += strspn(line, ", \t");
    }
    add(r, "Gemfile", range);
}

/* "   ruby 3.3.5p100" follows the heading RUBY VERSION. */
static void add_locked_ruby(const struct reader *r)
{
    char *version = find_word(r, "Gemfile.lock", "ruby ", "");

    version[strspn(version, DIGITS ".")] = '\0';
    if (app_follows(r->app, "Gemfile.lock")) {
        add(r, "Gemfile.lock", version);
    } else if (version[0] != '\0' && r->needs->count == 0) {
        app_note(&(struct app_file){.app = r->app, .name = "Gemfile.lock"}, 0,
                 "Ruby %.20s is ignored: the app keeps its version until .ruby-version names one",
                 version);
    }
}

static void read_ruby(const struct reader *r)
{
    add_gemfile(r); /* Bundler enforces it */
    add(r, ".ruby-version", find_word(r, ".ruby-version", "", "ruby-"));
    add(r, ".tool-versions", find_word(r, ".tool-versions", "ruby ", ""));
}

static void read_php(const struct reader *r)
{
    json_t *manifest = load_json(r, "composer.json");
    json_t *lock = load_json(r, "composer.lock");
    const json_t *packages = json_object_get(lock, "packages");

    add(r, "composer.json", member(manifest, "require", "php"));
    for (size_t i = 0; i < json_array_size(packages); i++) {
        const char *range = member(json_array_get(packages, i), "require", "php");
        if (range != NULL) {
            (void)add_quietly(r, "a package in composer.lock", range);
        }
    }
    json_decref(manifest);
    json_decref(lock);
}

/* Takes the oldest long-term release that has the version, because old build tools reject newer
 * releases. */
static void read_java(const struct reader *r)
{
    static const char *const places[][2] = {{"system.properties", "java.runtime.version"},
                                            {".java-version", ""},
                                            {"pom.xml", "<java.version>"},
                                            {"pom.xml", "<maven.compiler.release>"},
                                            {"pom.xml", "<maven.compiler.source>"},
                                            {"pom.xml", "<release>"},
                                            {"build.gradle*", "JavaLanguageVersion.of("},
                                            {"build.gradle*", "jvmToolchain("},
                                            {"build.gradle*", "sourceCompatibility"}};
    static const unsigned long releases[] = {8, 11, 17, 21, 25};
    const char *gradle = app_has(r->folder, "build.gradle") ? "build.gradle" : "build.gradle.kts";
    struct fly_error ignored = {0};
    char range[VERSION_TAG_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(places) && r->needs->count == 0; i++) {
        const char *name = strchr(places[i][0], '*') != NULL ? gradle : places[i][0];
        const char *at = app_read(r->folder, name, r->text, &ignored) == FLY_OK
                             ? strstr(r->text, places[i][1])
                             : NULL;
        if (at == NULL) {
            continue;
        }
        at += strlen(places[i][1]);
        at += strcspn(at, DIGITS "\n<");
        at += at[0] == '1' && (at[1] == '.' || at[1] == '_') ? 2 : 0; /* 1.8 is 8 */
        unsigned long version = strspn(at, DIGITS) > 0 ? strtoul(at, NULL, 10) : 0;
        for (size_t k = 0; version != 0 && k < FLY_ARRAY_COUNT(releases); k++) {
            if (version <= releases[k]) {
                version = releases[k];
                break;
            }
        }
        (void)snprintf(range, sizeof range, "%.0lu", version);
        add(r, name, range);
    }
}

static void add_hugo_pin(const struct reader *r, const char *name, const char *key)
{
    const char *pin = find_word(r, name, key, "extended_");

    if (version_matches("<0.136", VERSION_NPM, pin) == VERSION_YES) {
        app_note(&(struct app_file){.app = r->app, .name = "warning"}, 0,
                 "%s requires Hugo %.20s, which is ignored, because it has no official image", name,
                 pin);
    } else {
        add(r, name, pin);
    }
}

static void read_hugo(const struct reader *r)
{
    add_hugo_pin(r, ".tool-versions", "hugo ");
    add_hugo_pin(r, "netlify.toml", "HUGO_VERSION");
}

void runtime_read_needs(struct app *app, const char *folder, enum app_language language,
                        struct version_needs *needs)
{
    /* rustup reads rust-toolchain.toml by itself. */
    static void (*const readers[APP_LANGUAGES])(const struct reader *) = {
        [APP_PYTHON] = read_python, [APP_NODE] = read_node, [APP_GO] = read_go,
        [APP_PHP] = read_php,       [APP_RUBY] = read_ruby, [APP_JAVA] = read_java,
        [APP_BUN] = read_bun,       [APP_HUGO] = read_hugo, [APP_JEKYLL] = read_ruby};
    const struct reader r = {app, folder, language, needs, malloc(APP_FILE_MAX)};

    FLY_CHECK(r.text != NULL);
    needs->series = runtimes[language].series;
    needs->count = 0;
    if (readers[language] != NULL) {
        readers[language](&r);
    }
    add_mise(&r);
    if (language == APP_RUBY || language == APP_JEKYLL) {
        add_locked_ruby(&r);
    }
    free(r.text);
}
