/* go_find - builds a Go module, and finds its main package. */
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

#define GO_ENVIRONMENT                                                                             \
    "export PATH=$PATH:/usr/local/go/bin GOPATH=/data/.build/go "                                  \
    "GOFLAGS=\"-modcacherw -buildvcs=false $GOFLAGS\" && "

static bool is_main_package(const char *folder, const char *package)
{
    char path[PATH_MAX];
    bool found = false;

    (void)snprintf(path, sizeof path, "%s/%s", folder, package);
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir != NULL && !found && (entry = readdir(dir)) != NULL;) {
        const char *ending = strrchr(entry->d_name, '.');
        found = ending != NULL && strcmp(ending, ".go") == 0 &&
                detect_contains(path, entry->d_name, "\nfunc main()") &&
                !detect_contains(path, entry->d_name, "go:build ignore");
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return found;
}

/* "./cmd/shop" for the module example.org/shop/v2. */
static void name_own_command(const char *folder, char out[static APP_WORD_SIZE])
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    char *module = app_read(folder, "go.mod", text, &ignored) != FLY_OK ? NULL
                   : strncmp(text, "module ", strlen("module ")) == 0   ? text
                                                                        : strstr(text, "\nmodule ");
    (void)snprintf(out, APP_WORD_SIZE, ".");
    if (module != NULL) {
        module += strcspn(module, " ");
        module += strspn(module, " \"");
        module[strcspn(module, " \t\r\n\"")] = '\0';
        char *last = strrchr(module, '/');
        if (last != NULL && last[1] == 'v' && last[2 + strspn(last + 2, "0123456789")] == '\0') {
            *last = '\0';
            last = strrchr(module, '/');
        }
        (void)snprintf(out, APP_WORD_SIZE, "./cmd/%.200s", last != NULL ? last + 1 : module);
    }
    free(text);
}

/* The module's root, a command with a server's usual name or the module's, or the only command. */
static bool find_main(const char *folder, char out[static APP_WORD_SIZE])
{
    static const char *const usual[] = {".", "./cmd/server", "./cmd/web", "./cmd/api", "./cmd"};
    char path[PATH_MAX];
    size_t count = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(usual); i++) {
        if (is_main_package(folder, usual[i])) {
            (void)snprintf(out, APP_WORD_SIZE, "%s", usual[i]);
            return true;
        }
    }
    name_own_command(folder, out);
    if (is_main_package(folder, out)) {
        return true;
    }
    (void)snprintf(path, sizeof path, "%s/cmd", folder);
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        if (entry->d_name[0] != '.' && is_main_package(path, entry->d_name)) {
            (void)snprintf(out, APP_WORD_SIZE, "./cmd/%s", entry->d_name);
            count++;
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return count == 1;
}

/* The driver go-sqlite3 has these features only if the build asks for them. Writes a command that
 * sets the tags which the app's Makefile names, unless GOFLAGS has its own. */
static void put_sqlite_tags(const char *folder, char out[static APP_WORD_SIZE])
{
    static const char *const tags[] = {"fts5", "sqlite_fts5", "sqlite_foreign_keys", "sqlite_json",
                                       "sqlite_math_functions"};
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    char list[APP_WORD_SIZE / 4] = "";

    FLY_CHECK(text != NULL);
    const bool read = detect_contains(folder, "go.mod", "/go-sqlite3 ") &&
                      (app_read(folder, "Makefile", text, &ignored) == FLY_OK ||
                       app_read(folder, "makefile", text, &ignored) == FLY_OK);
    for (char *at = read ? strpbrk(text, ",=") : NULL; at != NULL; at = strpbrk(at, ",=")) {
        *at = ' ';
    }
    for (size_t i = 0; read && i < FLY_ARRAY_COUNT(tags); i++) {
        if (detect_has_word(text, tags[i])) {
            (void)fly_append_string(list, sizeof list, list[0] != '\0' ? "," : "");
            (void)fly_append_string(list, sizeof list, tags[i]);
        }
    }
    free(text);
    out[0] = '\0';
    if (list[0] != '\0') {
        (void)snprintf(out, APP_WORD_SIZE, "GOFLAGS=\"-tags=%s $GOFLAGS\" && ", list);
    }
}

/* Installs all commands into bin/. A program that the user has built elsewhere stays as it is. */
static void add_install(struct app *app, const char *folder, const char *command)
{
    const struct app_file file = {.app = app, .name = "go.mod"};
    char program[APP_WORD_SIZE / 8];
    char tags[APP_WORD_SIZE];
    char word[APP_WORD_SIZE];
    char commands[APP_TEXT_SIZE];

    (void)snprintf(program, sizeof program, "%.*s", (int)strcspn(command, " \t"), command);
    if (strchr(program, '/') != NULL && strstr(program, "bin/") == NULL &&
        app_has(folder, program)) {
        app_note(&file, 0, "the module is not built, because %s already exists", program);
        return;
    }
    FLY_CHECK(detect_quote(program, word, sizeof word));
    put_sqlite_tags(folder, tags);
    (void)snprintf(commands, sizeof commands,
                   "%s%sif ! command -v go >/dev/null && command -v %s >/dev/null; then "
                   "echo 'warning: the module is not built, because the host has no go' >&2; else "
                   "need go golang-go && export GOBIN=$PWD/bin && run go install ./... && "
                   "for f in bin/*; do ln -sf ../../$f " APP_TOOLS "/bin; done; fi",
                   GO_ENVIRONMENT, tags, word);
    detect_add_build(app, commands);
}

enum fly_status go_find(struct app *app, const char *folder, struct fly_error *error)
{
    const char *command = app->command != NULL ? app->command : app->start;
    char package[APP_WORD_SIZE];
    char tags[APP_WORD_SIZE];
    char word[APP_WORD_SIZE];
    char commands[APP_TEXT_SIZE];

    if (!app_has(folder, "go.mod") || app->kind == APP_SITE || app_is_from_package(app)) {
        return FLY_OK;
    }
    if (command[0] != '\0') {
        add_install(app, folder, command);
        return FLY_OK;
    }
    if (!find_main(folder, package) || !detect_quote(package, word, sizeof word)) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "go.mod: cannot tell which main package to start: add a Procfile with "
                             "a line such as web: bin/server");
    }
    put_sqlite_tags(folder, tags);
    (void)snprintf(commands, sizeof commands, "%s%sneed go golang-go && run go build -o bin/app %s",
                   GO_ENVIRONMENT, tags, word);
    detect_add_build(app, commands);
    app_start(app, APP_BY_OTHER, "go.mod", "bin/app");
    return FLY_OK;
}
