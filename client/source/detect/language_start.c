/* language_start - the start commands of the languages that are built in an image. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/sources.h"
#include "proto/base/check.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

/* NULL ends `names`, and is the result if none exists. */
static const char *find_first(const char *folder, const char *const *names)
{
    while (*names != NULL && !app_has(folder, *names)) {
        names++;
    }
    return *names;
}

static void note(struct app *app, const char *file, const char *text)
{
    app_note(&(struct app_file){.app = app, .name = file}, 0, "%s", text);
}

/* "vendor/bin/heroku-php-apache2 -C apache.conf web/" */
static void take_heroku_php(struct app *app, const char *folder)
{
    const char *last = strrchr(app->start, ' ');
    char root[APP_WORD_SIZE] = "";

    if (last != NULL && last[1 + strspn(last + 1, PLAIN "/")] == '\0') {
        (void)snprintf(root, sizeof root, "%.200s/.", last + 1);
    }
    if (root[0] != '\0' && !app->states_root && app_has(folder, root)) {
        (void)snprintf(app->document_root, sizeof app->document_root, "%.200s", last + 1);
    }
    if (strstr(app->start, " -") != NULL || strstr(app->start, "nginx") != NULL) {
        note(app, "Procfile", "Apache runs instead of Heroku's script, whose options are ignored");
    }
    (void)snprintf(app->start, sizeof app->start, "apache2-foreground");
}

/* The directory of Composer's packages, without slashes at its ends. */
static void find_vendor(const char *folder, char out[static APP_WORD_SIZE])
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    json_t *manifest = app_read(folder, "composer.json", text, &ignored) == FLY_OK
                           ? json_loads(text, 0, NULL)
                           : NULL;
    const char *name =
        json_string_value(json_object_get(json_object_get(manifest, "config"), "vendor-dir"));
    if (name != NULL && strncmp(name, "./", 2) == 0) {
        name += 2;
    }
    if (name == NULL || strspn(name, PLAIN) == 0 || name[strspn(name, PLAIN "/")] != '\0') {
        name = "vendor";
    }
    size_t size = strlen(name);
    while (name[size - 1] == '/') {
        size--;
    }
    (void)snprintf(out, APP_WORD_SIZE, "%.*s", (int)size, name);
    json_decref(manifest);
    free(text);
}

bool language_uses_composer(const char *folder)
{
    char vendor[APP_WORD_SIZE];
    char loader[2 * APP_WORD_SIZE];

    find_vendor(folder, vendor);
    (void)snprintf(loader, sizeof loader, "%s/autoload.php", vendor);
    const char *slash = strrchr(vendor, '/');
    return app_has(folder, "composer.json") &&
           (!app_has(folder, loader) || !app_has(folder, ".gitignore") ||
            sources_git_ignores(folder, vendor) ||
            (slash != NULL && sources_git_ignores(folder, slash + 1)));
}

bool language_has_directory_index(const char *folder)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    char *lines = NULL;
    bool found = false;

    FLY_CHECK(text != NULL);
    if (app_read(folder, ".htaccess", text, &ignored) != FLY_OK) {
        text[0] = '\0';
    }
    for (char *line = strtok_r(text, "\r\n", &lines); line != NULL && !found;
         line = strtok_r(NULL, "\r\n", &lines)) {
        char *words = NULL;
        const char *word = strtok_r(line, " \t", &words);
        if (word == NULL || strcasecmp(word, "DirectoryIndex") != 0) {
            continue;
        }
        while (!found && (word = strtok_r(NULL, " \t", &words)) != NULL) {
            found = strcmp(word + strspn(word, PLAIN), ".php") == 0 && app_has(folder, word);
        }
    }
    free(text);
    return found;
}

static void start_php(struct app *app, const char *folder, const char *why)
{
    static const char *const pages[] = {
        "public/index.php", "index.php",         "web/index.php",         "www/index.php",
        "htdocs/index.php", "webroot/index.php", "public_html/index.php", NULL};
    const char *page = find_first(folder, pages);

    if (page != NULL && !app->states_root && strchr(page, '/') != NULL) {
        (void)snprintf(app->document_root, sizeof app->document_root, "%.*s",
                       (int)strcspn(page, "/"), page);
    }
    if (app_has(folder, "composer.json") && !language_uses_composer(folder)) {
        char vendor[APP_WORD_SIZE];
        find_vendor(folder, vendor);
        note(app, vendor, "Composer does not run, because .gitignore does not list this directory");
    }
    if (strstr(app->start, "heroku-php") != NULL) {
        take_heroku_php(app, folder);
    } else if (app->kind == APP_UNKNOWN &&
               (page != NULL || app->states_root || language_has_directory_index(folder))) {
        app_start(app, APP_BY_OTHER, why, "apache2-foreground");
    }
}

static bool has_gem(const char *folder, const char *name)
{
    char single[APP_WORD_SIZE];
    char twice[APP_WORD_SIZE];

    (void)snprintf(single, sizeof single, "'%s'", name);
    (void)snprintf(twice, sizeof twice, "\"%s\"", name);
    return detect_contains(folder, "Gemfile", single) || detect_contains(folder, "Gemfile", twice);
}

bool language_lacks_puma(const struct app *app, const char *folder)
{
    return app->basis == APP_BY_RACK && strstr(app->start, "bundle exec puma") != NULL &&
           !has_gem(folder, "puma");
}

/* Ruby 3 includes no web server, and Rack 3 does not include rackup. */
static void start_rack(struct app *app, const char *folder)
{
    if (has_gem(folder, "thin") && !has_gem(folder, "puma")) {
        app_start(app, APP_BY_RACK, "config.ru", "bundle exec thin start -e production -p $PORT");
        return;
    }
    app_start(app, APP_BY_RACK, "config.ru", "%spuma -b tcp://0.0.0.0:$PORT",
              app_has(folder, "Gemfile") ? "bundle exec " : "");
    if (language_lacks_puma(app, folder)) {
        note(app, "Gemfile", "the build adds the gem puma, which serves the app");
    }
}

static void start_ruby(struct app *app, const char *folder, const char *why)
{
    static const char *const files[] = {"app.rb", "server.rb", "main.rb", NULL};
    const char *file = find_first(folder, files);

    if (app_has(folder, "config/application.rb") && app_has(folder, "bin/rails")) {
        app_start(app, APP_BY_OTHER, "bin/rails",
                  "bundle exec ruby bin/rails server -b 0.0.0.0 -p $PORT");
        if (app->release[0] == '\0' && app_has(folder, "db/migrate")) {
            note(app, "db/migrate",
                 "no migration runs: add 'release: bin/rails db:prepare' to a Procfile");
        }
    } else if (app_has(folder, "config.ru")) {
        start_rack(app, folder);
    } else if (file != NULL) {
        app_start(app, APP_BY_OTHER, why, "bundle exec ruby %s", file);
    }
}

static void start_rust(struct app *app, const char *folder, const char *why)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    struct toml toml;

    FLY_CHECK(text != NULL);
    if (app_read(folder, "Cargo.toml", text, &ignored) == FLY_OK &&
        toml_read(&toml, text, &ignored) == FLY_OK) {
        const json_t *package = json_object_get(toml.root, "package");
        const json_t *programs = json_object_get(toml.root, "bin");
        const json_t *name = json_object_get(package, "default-run");
        if (name == NULL && json_array_size(programs) == 1) {
            name = json_object_get(json_array_get(programs, 0), "name");
        } else if (name == NULL && programs == NULL && app_has(folder, "src/main.rs")) {
            name = json_object_get(package, "name");
        }
        const char *word = json_string_value(name);
        if (word != NULL && word[0] != '\0' && word[strspn(word, PLAIN)] == '\0') {
            app_start(app, APP_BY_OTHER, why, "%starget/release/%s",
                      json_object_get(json_object_get(toml.root, "dependencies"), "rocket") != NULL
                          ? "ROCKET_ADDRESS=0.0.0.0 ROCKET_PORT=$PORT "
                          : "",
                      word);
        }
        toml_fini(&toml);
    }
    free(text);
}

/* Fresh 1 calls its development server "start", and its production server "preview". */
static void start_deno(struct app *app, const char *folder, const char *why)
{
    static const char *const files[] = {"main.ts", "server.ts", "src/main.ts", "main.tsx",
                                        "main.js", "server.js", "mod.ts",      NULL};
    const char *file = find_first(folder, files);

    if (detect_contains(folder, why, "\"start\":") && !detect_contains(folder, why, " dev.ts\"")) {
        app_start(app, APP_BY_OTHER, why, "deno task start");
    } else if (file != NULL && detect_contains(folder, file, "export default") &&
               !detect_contains(folder, file, "serve(") &&
               !detect_contains(folder, file, ".listen(")) {
        app_start(app, APP_BY_OTHER, file, "deno serve -A --port $PORT %s", file);
    } else if (file != NULL) {
        app_start(app, APP_BY_OTHER, file, "deno run -A %s", file);
    }
}

void language_find_start(struct app *app, const char *folder, const char *why)
{
    if (app->language == APP_PHP) {
        start_php(app, folder, why);
    } else if (app->kind != APP_UNKNOWN) {
        return;
    } else if (app->language == APP_RUBY) {
        start_ruby(app, folder, why);
    } else if (app->language == APP_RUST) {
        start_rust(app, folder, why);
    } else if (app->language == APP_DENO) {
        start_deno(app, folder, why);
    } else if (app->language == APP_JAVA) { /* for Spring Boot, Quarkus and Micronaut */
        app_start(app, APP_BY_OTHER, why,
                  "java -Dserver.port=$PORT -Dquarkus.http.port=$PORT "
                  "-Dmicronaut.server.port=$PORT -jar " APP_JAR);
    }
}

void language_find_bun(struct app *app, const char *folder, const json_t *package, bool is_locked)
{
    static const char *const files[] = {"index.ts",      "server.ts",     "src/index.ts",
                                        "src/server.ts", "src/index.tsx", NULL};
    const char *manager = json_string_value(json_object_get(package, "packageManager"));
    const char *entry = json_string_value(json_object_get(package, "module"));
    const char *build = node_script(package, "build");
    const bool declared = manager != NULL && strncmp(manager, "bun@", strlen("bun@")) == 0;
    const bool typed =
        node_depends_on(package, "@types/bun") || node_depends_on(package, "bun-types");

    if (package == NULL || app->language != APP_NO_LANGUAGE) {
        return;
    }
    if (entry == NULL || entry[strspn(entry, PLAIN "./")] != '\0' || !app_has(folder, entry)) {
        entry = find_first(folder, files);
    }
    const bool starts = app->kind == APP_UNKNOWN && app->command == NULL && entry != NULL &&
                        (declared || typed || is_locked);
    if (starts) {
        app_start(app, APP_BY_OTHER, entry, "bun %s", entry);
    }
    if (starts || declared || app_runs(app, "bun bunx") ||
        (build != NULL && detect_has_word(build, "bun bunx"))) {
        app->language = APP_BUN;
        app->image_need = starts || declared ? APP_IMAGE_REQUIRED : APP_IMAGE_PREFERRED;
    }
}
