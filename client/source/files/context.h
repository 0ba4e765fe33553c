/* context - the files of a source directory that are uploaded, or that a Dockerfile build reads. */
#ifndef FLY_CLIENT_SOURCE_FILES_CONTEXT_H
#define FLY_CLIENT_SOURCE_FILES_CONTEXT_H

#include <fts.h>
#include <jansson.h>

#include "client/source/files/ignore.h"

struct context {
    /* The caller sets these, and the context borrows them. */
    const char *root;           /* has the ignore files; patterns are relative to it */
    const char *subdirectory;   /* the only part of `root` that is used; NULL or "": all */
    const char *dockerfile;     /* the path of the Dockerfile to build; NULL: files are uploaded */
    const char *ignorefile;     /* replaces .dockerignore; relative to `root`; NULL: none */
    const char *const *without; /* top-level names that are also excluded, up to a NULL; or NULL */
    bool untrusted;             /* git does not run in `root`, and ignore files must be inside it */
    bool is_commit;             /* git tracks every file of `root`, so it ignores none */

    /* context_load fills these. */
    struct ignore ignore;
    json_t *ignore_files; /* array: the names of the files that were read */

    json_t *withheld; /* keys: further paths that are excluded; see site_secrets.h. May be NULL. */
};

/* Reads the first of `ignorefile`, DOCKERFILE.dockerignore, .containerignore and .dockerignore, and
 * then .flylightignore. Errors name the file and line. Call context_fini in every case. */
enum fly_status context_load(struct context *context, struct fly_error *error);
void context_fini(struct context *context);
/* Whether the path names the directory that context_walk reads. */
bool context_covers(const struct context *context, const char *directory);

/* `path` is relative to the root. A status other than OK ends the walk. */
typedef enum fly_status context_visit(void *user, const FTSENT *entry, const char *path);
/* Visits the included entries in the order of their names, and each directory before and after its
 * contents. An upload never includes .git. Works without context_load, and then uses no patterns.
 */
enum fly_status context_walk(const struct context *context, context_visit *visit, void *user,
                             struct fly_error *error);

/* Copies the included files into the new directory `to`, as hard links where possible. */
enum fly_status context_copy(const struct context *context, const char *to,
                             struct fly_error *error);

/* Returns {"files", "bytes", "ignore_files", "entries": [{"path", "files", "bytes"}], and
 * "git_ignored": [path]}, which the caller frees. The entries are the top-level ones, largest
 * first. */
json_t *context_survey(const struct context *context);
/* The warning about a survey's git-ignored files, which the caller frees; NULL: there are none. */
json_t *context_survey_warning(const json_t *survey, bool builds);
/* Prints a survey as lines of --plan. Prints nothing for NULL. */
void context_survey_put(const json_t *survey, bool builds);

#endif
