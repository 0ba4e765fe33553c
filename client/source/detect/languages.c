/* languages - recognizes the languages that only a Dockerfile builds. */
#include <dirent.h>
#include <fnmatch.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/lib/advice.h"
#include "client/source/detect/detect.h"
#include "proto/base/check.h"

static const char php[] = "FROM php:8.3-apache\n"
                          "COPY . /var/www/html/\n"
                          "EXPOSE 80\n";
static const char elixir[] = "FROM elixir:1.17\n"
                             "WORKDIR /app\n"
                             "COPY . .\n"
                             "ENV MIX_ENV=prod PHX_SERVER=true\n"
                             "RUN mix local.hex --force && mix deps.get && mix compile\n"
                             "CMD [\"mix\", \"run\", \"--no-halt\"]\n";
static const char dotnet[] = "FROM mcr.microsoft.com/dotnet/sdk:8.0\n"
                             "WORKDIR /app\n"
                             "COPY . .\n"
                             "RUN dotnet publish -o /out -p:AssemblyName=app\n"
                             "CMD exec dotnet /out/app.dll --urls http://0.0.0.0:$PORT\n";

static const struct language {
    const char *pattern;
    const char *name;
    enum app_language language;
    const char *programs; /* a start command with one of these words uses the language */
    const char *command;  /* a start command that contains this text needs a build … */
    const char *built;    /* … unless this directory exists */
    const char *advice;   /* a Procfile's command, or without a language a Dockerfile */
} languages[] = {
#define PHP APP_PHP, "php", "heroku-php", "vendor/bin/heroku-php-apache2", "php server.php"
#define RUBY                                                                                       \
    APP_RUBY, "ruby rails puma rackup", "bundle ", "vendor/bundle", "bundle exec ruby app.rb"
    {"composer.json", "PHP", PHP},
    {"index.php", "PHP", PHP},
    {"public/index.php", "PHP", PHP},
    {"Gemfile", "Ruby", RUBY},
    {"config.ru", "Ruby", RUBY},
    {"Cargo.toml", "Rust", APP_RUST, "cargo", "target/", "target", "target/release/server"},
    {"pom.xml", "Java", APP_JAVA, "", "target/", "target", ""},
    {"build.gradle*", "Java", APP_JAVA, "", "build/", "build", ""},
    {"mix.exs", "Elixir", APP_NO_LANGUAGE, "", "mix ", "_build", elixir},
    {"*.csproj", ".NET", APP_NO_LANGUAGE, "", "bin/", "bin", dotnet},
    {"deno.json*", "Deno", APP_DENO, "deno", NULL, NULL, "deno run -A main.ts"},
};

static bool has_match(const char *folder, const char *pattern, char name[static NAME_MAX + 1])
{
    if (strchr(pattern, '/') != NULL) {
        (void)snprintf(name, NAME_MAX + 1, "%s", pattern);
        return app_has(folder, pattern);
    }
    DIR *dir = opendir(folder);
    bool found = false;

    for (const struct dirent *entry; dir != NULL && !found && (entry = readdir(dir)) != NULL;) {
        found = fnmatch(pattern, entry->d_name, FNM_PERIOD) == 0;
        (void)snprintf(name, NAME_MAX + 1, "%s", entry->d_name);
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return found;
}

static bool has_stated_page(const struct app *app, const char *folder, const struct language *l,
                            char name[static NAME_MAX + 1])
{
    if (l->language != APP_PHP) {
        return false;
    }
    if (app->document_root[0] != '\0') {
        (void)snprintf(name, NAME_MAX + 1, "%.200s/index.php", app->document_root);
        return app_has(folder, name);
    }
    if (app->states_root && !app_has(folder, "index.php") && detect_find_php_script(folder, name)) {
        return true;
    }
    (void)snprintf(name, NAME_MAX + 1, ".htaccess");
    return !app_has(folder, "index.php") && language_has_directory_index(folder);
}

static enum fly_status require(struct app *app, const char *folder, const struct language *l,
                               const char *name, struct fly_error *error)
{
    if (l->language == APP_NO_LANGUAGE) {
        app->dockerfile = l->advice;
        return fly_error_set(error, FLY_NOT_FOUND, "%.64s: %s apps need a Dockerfile", name,
                             l->name);
    }
    app->language = l->language;
    app->image_need = APP_IMAGE_REQUIRED;
    language_find_start(app, folder, name);
    if (app->kind == APP_UNKNOWN && l->language == APP_PHP) {
        return fly_error_set(
            error, FLY_NOT_FOUND,
            "%.64s: cannot tell how this PHP app starts: name the directory of its public files "
            "with %s, or add a Procfile with a line such as web: %s",
            name, ADVISE_SETTING("document-root", "PATH"), l->advice);
    }
    return app->kind != APP_UNKNOWN
               ? FLY_OK
               : fly_error_set(error, FLY_NOT_FOUND,
                               "%.64s: cannot tell how this %s app starts: add a Procfile with a "
                               "line such as web: %s",
                               name, l->name, l->advice);
}

enum fly_status languages_find(struct app *app, const char *folder, struct fly_error *error)
{
    const char *start = app->command != NULL ? app->command : app->start;
    char name[NAME_MAX + 1];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(languages); i++) {
        const struct language *l = &languages[i];
        if (!has_match(folder, l->pattern, name) && !has_stated_page(app, folder, l, name)) {
            continue;
        }
        const bool built = l->built != NULL && app_has(folder, l->built);
        const bool unbuilt = l->command != NULL && strstr(start, l->command) != NULL && !built;
        if (app->command == NULL && (app->kind == APP_UNKNOWN || unbuilt)) {
            return require(app, folder, l, name, error);
        }
        const bool named = app_runs(app, l->programs) ||
                           (l->command != NULL && (strstr(start, l->command) != NULL ||
                                                   strstr(app->start, l->command) != NULL));
        if (l->language != APP_NO_LANGUAGE && app->language == APP_NO_LANGUAGE &&
            (named || app->kind == APP_UNKNOWN)) {
            app->language = l->language;
            app->image_need = named && !built ? APP_IMAGE_PREFERRED : APP_IMAGE_POSSIBLE;
        }
    }
    return FLY_OK;
}

static bool is_server_page(const char *name)
{
    static const char *const endings[] = {".php",  ".phtml",  ".php5", ".php7", ".asp",
                                          ".aspx", ".cshtml", ".jsp",  ".cgi",  ".erb"};
    const char *ending = strrchr(name, '.');

    for (size_t i = 0; ending != NULL && i < FLY_ARRAY_COUNT(endings); i++) {
        if (strcasecmp(ending, endings[i]) == 0) {
            return true;
        }
    }
    return false;
}

enum fly_status languages_check_site(struct app *app, const char *directory,
                                     struct fly_error *error)
{
    char *const paths[] = {(char *)(uintptr_t)directory, NULL};
    FTS *walk = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    enum fly_status status = FLY_OK;

    for (FTSENT *entry; walk != NULL && status == FLY_OK && (entry = fts_read(walk)) != NULL;) {
        /* hidden files are never served, and packages are public already */
        if (entry->fts_level > 0 &&
            (entry->fts_name[0] == '.' || strcmp(entry->fts_name, "node_modules") == 0)) {
            (void)fts_set(walk, entry, FTS_SKIP);
        } else if (entry->fts_info == FTS_F && is_server_page(entry->fts_name)) {
            const char *path = entry->fts_path + strlen(directory);
            app->dockerfile = strcasestr(entry->fts_name, ".ph") != NULL ? php : NULL;
            status = fly_error_set(error, FLY_NOT_FOUND,
                                   "%.100s is server code, and a static site would publish its "
                                   "source: remove the file, or add a Dockerfile",
                                   path + (path[0] == '/'));
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    return status;
}
