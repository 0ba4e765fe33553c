/*
 * compose - reads a Compose project as Docker Compose does: YAML, variables, includes, override
 * files and profiles. What the keys mean for a deploy is decided in client/deploy/compose.
 */
#ifndef FLY_CLIENT_SOURCE_COMPOSE_COMPOSE_H
#define FLY_CLIENT_SOURCE_COMPOSE_COMPOSE_H

#include <jansson.h>
#include <stdbool.h>

#include "proto/base/status.h"

/* The lists are arrays of strings, and may be NULL. Relative paths start at `directory`. */
struct compose_request {
    const char *directory;   /* of the project; relative paths in the result start here */
    const json_t *files;     /* -f; empty: COMPOSE_FILE, or the default file and its override */
    const json_t *env_files; /* --env-file; empty: .env, if it exists */
    const json_t *profiles;  /* --profile; empty: COMPOSE_PROFILES */
    const char *name;        /* NULL: COMPOSE_PROJECT_NAME, the key `name`, or the directory's */
    /* The project is another user's: it sees no environment variable of this process, and no file
     * outside `directory`. */
    bool confined;
    /* The real path of the clone that holds the project; NULL: it is no clone. The project sees no
     * file outside the clone except `files` and `env_files`, and none of flyrpc's own variables. */
    const char *clone;
    json_t *secrets; /* its keys are the names that secrets will fill, so they may be unset */
    bool any_secret; /* every name may be unset: the secrets are not known yet */
    bool skips_missing_env_files; /* the project is only described, and will not run */
    json_t *variables; /* take the place of a confined project's environment; may be NULL */
};

struct compose_project {
    /* As `docker compose config --format json --no-path-resolution`, except that a dollar sign is
     * not doubled. Keys that the reader does not know are passed on unchanged. */
    json_t *config;
    json_t *files;     /* the paths that were read, in order */
    json_t *warnings;  /* sentences, such as for a variable that is not set */
    json_t *folds;     /* of the warnings that need no action: see note_folds.h */
    json_t *origins;   /* for compose_origin */
    json_t *variables; /* what references saw; also for secrets and configs with `environment` */
    /* Like `config`, but a value that a secret may fill is a template
     * (client/lib/input/template.h). A secret or config with `environment` has a template as its
     * `content`. */
    json_t *templates;
    json_t *split;    /* its keys are the variables that were split into the words of a command */
    json_t *inactive; /* its keys are the services outside the active profiles */
    /* By service: an object whose keys are the build arguments that have got no value. */
    json_t *open_arguments;
    json_t *texts;          /* of all files that were read, by path; null: large, or not UTF-8 */
    json_t *variable_files; /* its keys are those that only supplied variables for references */
    json_t *shell;          /* the values that the project took from the process's environment */
};

/* The name of the default Compose file in `directory`, or NULL. */
const char *compose_find(const char *directory);
/* A new array of `name` and the files that a deploy without --file would merge into it. */
json_t *compose_file_list(const char *directory, const char *name);
/* The advice to select those files: "--file compose.yaml --file compose.override.yaml". A new
 * string. */
json_t *compose_file_options(const char *directory, const char *name);
/* INVALID_ARGUMENT, with "FILE:LINE: " and the cause. After a failure there is nothing to free. */
enum fly_status compose_read(const struct compose_request *request, struct compose_project *project,
                             struct fly_error *error);
void compose_free(struct compose_project *project);

/* "compose.yaml:12" for a key, given as a list that ends with NULL: "services", "web", "ports".
 * A key that no file has gets the origin of its nearest parent. */
const char *compose_origin(const struct compose_project *project, ...) __attribute__((sentinel));
/* A copy of `config` as Docker Compose prints it, with dollar signs doubled. */
json_t *compose_printable(const struct compose_project *project);

#endif
