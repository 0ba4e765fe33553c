/* languages - recognizes the languages that need a Dockerfile, and suggests one. */
#include <dirent.h>
#include <fnmatch.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"

static const char php[] = "FROM php:8.3-apache\n"
                          "COPY . /var/www/html/\n"
                          "EXPOSE 80\n";
static const char composer[] = "FROM composer:2 AS build\n"
                               "COPY . /app\n"
                               "RUN composer install --no-dev --ignore-platform-reqs\n"
                               "FROM php:8.3-apache\n"
                               "COPY --from=build --chown=www-data /app /var/www\n"
                               "# public is the directory that contains index.php\n"
                               "RUN a2enmod rewrite && rm -r /var/www/html && "
                               "ln -s public /var/www/html\n"
                               "EXPOSE 80\n";
static const char ruby[] = "FROM ruby:3.3\n"
                           "WORKDIR /app\n"
                           "COPY . .\n"
                           "RUN bundle install\n"
                           "CMD bundle exec puma --port $PORT\n";
static const char rust[] = "FROM rust:1\n"
                           "WORKDIR /app\n"
                           "COPY . .\n"
                           "RUN cargo install --path . --root /out\n"
                           "CMD exec /out/bin/*\n";
static const char maven[] = "FROM maven:3-eclipse-temurin-21\n"
                            "WORKDIR /app\n"
                            "COPY . .\n"
                            "RUN mvn --batch-mode -DskipTests package\n"
                            "CMD exec java -jar target/*.jar\n";
static const char gradle[] = "FROM gradle:8-jdk21\n"
                             "WORKDIR /app\n"
                             "COPY . .\n"
                             "RUN gradle --no-daemon assemble && rm -f build/libs/*-plain.jar\n"
                             "CMD exec java -jar build/libs/*.jar\n";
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
static const char deno[] = "FROM denoland/deno\n"
                           "WORKDIR /app\n"
                           "COPY . .\n"
                           "RUN deno install\n"
                           "CMD [\"task\", \"start\"]\n";

static const struct language {
    const char *pattern;
    const char *name;
    const char *dockerfile;
    const char *command; /* a start command that contains this text needs a build … */
    const char *built;   /* … unless this directory exists */
} languages[] = {
    {"composer.json", "PHP", composer, "heroku-php", "vendor/bin/heroku-php-apache2"},
    {"index.php", "PHP", php, "heroku-php", "vendor/bin/heroku-php-apache2"},
    {"Gemfile", "Ruby", ruby, "bundle ", "vendor/bundle"},
    {"config.ru", "Ruby", ruby, "bundle ", "vendor/bundle"},
    {"Cargo.toml", "Rust", rust, "target/", "target"},
    {"pom.xml", "Java", maven, "target/", "target"},
    {"build.gradle*", "Java", gradle, "build/", "build"},
    {"mix.exs", "Elixir", elixir, "mix ", "_build"},
    {"*.csproj", ".NET", dotnet, "bin/", "bin"},
    {"deno.json*", "Deno", deno, NULL, NULL},
};

static bool has_match(const char *folder, const char *pattern, char name[static NAME_MAX + 1])
{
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

enum fly_status languages_refuse(struct app *app, const char *folder, struct fly_error *error)
{
    char name[NAME_MAX + 1];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(languages); i++) {
        const struct language *l = &languages[i];
        const bool unbuilt = app->kind == APP_UNKNOWN ||
                             (l->command != NULL && strstr(app->start, l->command) != NULL &&
                              !app_has(folder, l->built));
        if (unbuilt && has_match(folder, l->pattern, name)) {
            app->dockerfile = l->dockerfile;
            return fly_error_set(error, FLY_NOT_FOUND, "%.64s: %s apps need a Dockerfile", name,
                                 l->name);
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
