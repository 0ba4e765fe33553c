#include "client/source/files/context.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"

/* NOT_FOUND, without an error text, if the file does not exist. */
static enum fly_status load_file(struct context *context, const char *directory, const char *name,
                                 struct fly_error *error)
{
    if (context->untrusted && app_leaves(directory, name)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%.200s is outside the app's directory",
                             name);
    }
    char *text = malloc(APP_FILE_MAX);
    struct fly_error problem = {0};

    FLY_CHECK(text != NULL);
    enum fly_status status = app_read(directory, name, text, error);
    if (status == FLY_OK && ignore_add(&context->ignore, text, &problem) != FLY_OK) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "%.100s:%.200s", name, problem.text);
    }
    if (status == FLY_OK) {
        (void)json_array_append_new(context->ignore_files, json_string(name));
    }
    free(text);
    return status;
}

static enum fly_status load_beside_dockerfile(struct context *context, struct fly_error *error)
{
    const char *slash = strrchr(context->dockerfile, '/');
    const char *base = slash != NULL ? slash + 1 : context->dockerfile;
    char directory[PATH_MAX];
    char name[PATH_MAX];

    (void)snprintf(directory, sizeof directory, "%.*s.", (int)(base - context->dockerfile),
                   context->dockerfile);
    (void)snprintf(name, sizeof name, "%s.dockerignore", base);
    return load_file(context, directory, name, error);
}

enum fly_status context_load(struct context *context, struct fly_error *error)
{
    static const char *const defaults[] = {".containerignore", ".dockerignore"};
    enum fly_status status = FLY_NOT_FOUND;

    context->ignore_files = json_array();
    if (context->ignorefile != NULL) {
        status = load_file(context, context->root, context->ignorefile, error);
        if (status == FLY_NOT_FOUND) {
            return fly_error_set(error, FLY_NOT_FOUND, "the ignore file %.200s does not exist",
                                 context->ignorefile);
        }
    } else if (context->dockerfile != NULL) {
        status = load_beside_dockerfile(context, error);
    }
    for (size_t i = 0; status == FLY_NOT_FOUND && i < FLY_ARRAY_COUNT(defaults); i++) {
        status = load_file(context, context->root, defaults[i], error);
    }
    if (status == FLY_OK || status == FLY_NOT_FOUND) {
        status = load_file(context, context->root, ".flylightignore", error);
    }
    return status == FLY_NOT_FOUND ? FLY_OK : status == FLY_OK ? status : FLY_INVALID_ARGUMENT;
}

void context_fini(struct context *context)
{
    ignore_fini(&context->ignore);
    json_decref(context->ignore_files);
    context->ignore_files = NULL;
    json_decref(context->withheld);
    context->withheld = NULL;
}

static bool has_subdirectory(const struct context *context)
{
    return context->subdirectory != NULL && context->subdirectory[0] != '\0' &&
           strcmp(context->subdirectory, ".") != 0;
}

static void find_top(const struct context *context, char out[static PATH_MAX])
{
    const bool below = has_subdirectory(context);

    (void)snprintf(out, PATH_MAX, "%s%s%s", context->root, below ? "/" : "",
                   below ? context->subdirectory : "");
}

bool context_covers(const struct context *context, const char *directory)
{
    char top[PATH_MAX];
    struct stat a;
    struct stat b;

    find_top(context, top);
    return stat(top, &a) == 0 && stat(directory, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

/* --- walking --- */

/* The values of fts_number. A DEFERRED directory is excluded, but is visited as soon as something
 * in it is included. */
enum { INCLUDED, DEFERRED, EXCLUDED };

struct walk {
    const struct context *context;
    context_visit *visit;
    void *user;
    size_t root_size; /* the part of fts_path before the relative path */
};

static const char *relative_path(const struct walk *w, const FTSENT *entry)
{
    const char *path = entry->fts_path;

    path += entry->fts_pathlen > w->root_size ? w->root_size : entry->fts_pathlen;
    while (path[0] == '/' || (path[0] == '.' && path[1] == '/')) {
        path++;
    }
    return path;
}

static long classify(const struct walk *w, const FTSENT *entry)
{
    const struct context *c = w->context;
    const char *path = relative_path(w, entry);

    if (entry->fts_level == 0) {
        return INCLUDED;
    }
    for (size_t i = 0; entry->fts_level == 1 && c->without != NULL && c->without[i] != NULL; i++) {
        if (strcmp(entry->fts_name, c->without[i]) == 0) {
            return EXCLUDED;
        }
    }
    if ((c->dockerfile == NULL && strcmp(entry->fts_name, ".git") == 0) ||
        json_object_get(c->withheld, path) != NULL) {
        return EXCLUDED;
    }
    if (!ignore_excludes(&c->ignore, path)) {
        return INCLUDED;
    }
    return entry->fts_info == FTS_D && ignore_may_include(&c->ignore, path) ? DEFERRED : EXCLUDED;
}

/* Visits the deferred parents, outermost first. All entries share one buffer for fts_path. */
static enum fly_status visit_parents(const struct walk *w, const FTSENT *entry)
{
    enum fly_status status = FLY_OK;

    while (status == FLY_OK && entry->fts_level > 0 && entry->fts_parent->fts_number == DEFERRED) {
        FTSENT *parent = entry->fts_parent;
        while (parent->fts_parent->fts_number == DEFERRED) {
            parent = parent->fts_parent;
        }
        parent->fts_number = INCLUDED;
        entry->fts_path[parent->fts_pathlen] = '\0';
        status = w->visit(w->user, parent, relative_path(w, parent));
        entry->fts_path[parent->fts_pathlen] = '/';
    }
    return status;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

enum fly_status context_walk(const struct context *context, context_visit *visit, void *user,
                             struct fly_error *error)
{
    const struct walk w = {context, visit, user, strlen(context->root)};
    char top[PATH_MAX];
    char *const paths[] = {top, NULL};
    enum fly_status status = FLY_OK;

    find_top(context, top);
    FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, by_name);
    if (tree == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "'%.200s': %s", top, strerror(errno));
    }
    while (status == FLY_OK) {
        errno = 0;
        FTSENT *entry = fts_read(tree);
        if (entry == NULL) {
            status = errno == 0 ? FLY_OK
                                : fly_error_set(error, FLY_UNAVAILABLE, "'%.200s': %s", top,
                                                strerror(errno));
            break;
        }
        if (entry->fts_info != FTS_DP) {
            entry->fts_number = classify(&w, entry);
        }
        if (entry->fts_number == INCLUDED) {
            status = visit_parents(&w, entry);
            status = status == FLY_OK ? visit(user, entry, relative_path(&w, entry)) : status;
        } else if (entry->fts_number == EXCLUDED && entry->fts_info == FTS_D) {
            (void)fts_set(tree, entry, FTS_SKIP);
        }
    }
    (void)fts_close(tree);
    return status;
}
