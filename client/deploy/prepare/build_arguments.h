/* build_arguments - reports the values that a Dockerfile's build does not get. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_BUILD_ARGUMENTS_H
#define FLY_CLIENT_DEPLOY_PREPARE_BUILD_ARGUMENTS_H

#include "client/deploy/prepare/deploy.h"

struct build_arguments {
    const char *file;        /* the Dockerfile, for messages */
    const char *text;        /* NULL: it cannot be read */
    const json_t *passed;    /* the build's arguments, by name */
    const json_t *variables; /* the app's or service's, as built_with_variables returns them */
    bool is_service;
};

/* Both append sentences to the array `notes`. */

/* Each ARG that gets no argument, but has the name of a variable. */
void build_arguments_note_unreached(const struct build_arguments *build, json_t *notes);
/* Each --build-arg of the live release that is not among `passed`. In a redeploy, or for a
 * followed branch, it calls command_usage instead. */
void build_arguments_note_dropped(const struct deploy *d, const json_t *passed, json_t *notes);
/* The variables that a program will have, with null for each secret. The command owns the result.
 */
json_t *build_arguments_list_variables(const struct deploy *d);

#endif
