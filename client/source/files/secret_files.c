#include "client/source/files/secret_files.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/source/detect/app.h"
#include "client/source/files/tool.h"
#include "proto/base/check.h"

struct search {
    const struct context *context;
    const struct ignore *choices;
    bool lends_npmrc;
    bool has_asked_git;
    json_t *git_ignored; /* NULL: git did not answer */
    json_t *found;
};

json_t *secret_files_list_git_ignored(const struct context *context)
{
    const char *const argv[] = {"git",
                                "-C",
                                context->root,
                                "ls-files",
                                "-z",
                                "--others",
                                "--ignored",
                                "--exclude-standard",
                                "--exclude=.env",
                                "--exclude=.env.local",
                                "--exclude=.env.*.local",
                                "--directory",
                                NULL};
    FILE *output = context->untrusted ? NULL : tool_ask(argv);
    char *path = NULL;
    size_t room = 0;

    if (output == NULL) {
        return NULL;
    }
    json_t *paths = json_object();
    while (getdelim(&path, &room, '\0', output) > 0) {
        (void)json_object_set_new_nocheck(paths, path, json_true());
    }
    free(path);
    (void)fclose(output);
    if (json_object_get(paths, "./") != NULL) { /* an enclosing repository ignores the whole root */
        json_decref(paths);
        return NULL;
    }
    return paths;
}

/* CI systems write their token there, as a header or in the remote's URL. */
static bool is_git_login(const char *line)
{
    const char *url = strstr(line, "http");
    const char *host = url != NULL ? strstr(url, "://") : NULL;

    return strcasestr(line, "authorization:") != NULL ||
           (host != NULL && host[3 + strcspn(host + 3, "@/")] == '@');
}

/* A value such as ${NPM_TOKEN} only names a variable. */
static bool is_npm_token(const char *line)
{
    line += strspn(line, " \t");
    const char *value = line + strcspn(line, "=");
    value += strspn(value, "= \t\"'");
    return *line != '#' && *line != ';' && strchr("$\r\n", *value) == NULL &&
           fnmatch("*([!=])_@(auth|authToken|password)*([ \t])=*", line, FNM_EXTMATCH) == 0;
}

static bool has_line(const char *path, bool (*matches)(const char *line))
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t room = 0;
    bool found = false;

    while (file != NULL && !found && getline(&line, &room, file) > 0) {
        found = matches(line);
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    free(line);
    return found;
}

/* The directories above an upload are not the user's. */
static bool is_in_checkout(const struct context *context)
{
    char path[PATH_MAX];
    char marker[PATH_MAX + sizeof "/.git"];
    bool found = false;

    for (char *end = realpath(context->root, path) != NULL ? strchr(path, '\0') : NULL;
         end != NULL && !found; end = strrchr(path, '/')) {
        *end = '\0';
        (void)snprintf(marker, sizeof marker, "%s/.git", path);
        found = access(marker, F_OK) == 0;
        if (context->untrusted) {
            break;
        }
    }
    return found;
}

/* `below` is the part of `path` after the directory whose .gitignore is read. */
static bool gitignore_lists(const char *root, const char *path, const char *below, const char *name)
{
    char file[PATH_MAX];
    char *text = malloc(APP_FILE_MAX);
    struct ignore rules = {0};
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    (void)snprintf(file, sizeof file, "%.*s.gitignore", (int)(below - path), path);
    if (!app_leaves(root, file) && app_read(root, file, text, &ignored) == FLY_OK) {
        (void)ignore_add(&rules, text, &ignored);
    }
    const bool lists = ignore_excludes(&rules, below) || ignore_excludes(&rules, name);
    ignore_fini(&rules);
    free(text);
    return lists;
}

/* git does not run in an upload, or in a checkout that another user owns. There, nothing shows that
 * it tracks a file, and an untracked .env counts as ignored. */
static bool may_be_git_ignored(const struct context *context, const char *name, const char *path)
{
    bool found = fnmatch(".env?(?(.*).local)", name, FNM_EXTMATCH) == 0 && is_in_checkout(context);

    for (const char *below = path; !found && below != NULL;) {
        const char *slash = strchr(below, '/');
        found = gitignore_lists(context->root, path, below, name);
        below = slash != NULL ? slash + 1 : NULL;
    }
    return found;
}

static bool is_git_ignored(struct search *s, const char *name, const char *path)
{
    if (s->context->is_commit) {
        return false;
    }
    if (!s->has_asked_git) {
        s->has_asked_git = true;
        s->git_ignored = secret_files_list_git_ignored(s->context);
    }
    if (s->git_ignored == NULL) {
        return may_be_git_ignored(s->context, name, path);
    }
    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if (json_object_getn(s->git_ignored, path, (size_t)(slash - path) + 1) != NULL) {
            return true;
        }
    }
    return json_object_get(s->git_ignored, path) != NULL;
}

static enum secret_file classify(struct search *s, const FTSENT *entry, const char *path)
{
    const char *name = entry->fts_name;

    if (strcmp(name, "config") == 0 && fnmatch("?(*/).git/*", path, FNM_EXTMATCH) == 0) {
        return has_line(entry->fts_accpath, is_git_login) ? SECRET_FILE_GIT_LOGIN
                                                          : SECRET_FILE_NONE;
    }
    if (strcmp(name, ".npmrc") == 0 && !(s->lends_npmrc && strcmp(path, name) == 0)) {
        return has_line(entry->fts_accpath, is_npm_token) ? SECRET_FILE_NPM_TOKEN
                                                          : SECRET_FILE_NONE;
    }
    const bool is_env =
        strncmp(name, ".env", strlen(".env")) == 0 &&
        fnmatch(".env?(.!(example|sample|template|dist|defaults))", name, FNM_EXTMATCH) == 0;
    return is_env && is_git_ignored(s, name, path) ? SECRET_FILE_ENV : SECRET_FILE_NONE;
}

static enum fly_status check_entry(void *user, const FTSENT *entry, const char *path)
{
    struct search *s = user;

    if (entry->fts_level > 0 && entry->fts_info == FTS_F && entry->fts_statp->st_size > 0 &&
        !ignore_names(s->choices, path)) {
        const enum secret_file kind = classify(s, entry, path);
        if (kind != SECRET_FILE_NONE) {
            (void)json_object_set_new_nocheck(s->found, path, json_integer(kind));
        }
    }
    return FLY_OK;
}

json_t *secret_files_withhold(struct context *context, const struct ignore *choices,
                              bool lends_npmrc)
{
    struct search s = {context, choices, lends_npmrc, .found = json_object()};
    struct fly_error ignored = {0}; /* packing walks again, and reports failures */
    const char *path = NULL;
    const json_t *kind = NULL;
    void *next = NULL;

    (void)context_walk(context, check_entry, &s, &ignored);
    context->withheld = context->withheld != NULL ? context->withheld : json_object();
    json_object_foreach_safe(s.found, next, path, kind)
    {
        (void)json_object_set_new_nocheck(context->withheld, path, json_true());
        if (ignore_excludes(choices, path)) {
            (void)json_object_del(s.found, path);
        }
    }
    json_decref(s.git_ignored);
    return s.found;
}
