/*
 * persistent - the environment variables that outlast a release: secrets, and those that `flyrpc
 * env set` made. A release lists the names of the latter in the variable FLYLIGHT_ENV.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_PERSISTENT_H
#define FLY_CLIENT_DEPLOY_KEPT_PERSISTENT_H

#include <jansson.h>

#include "client/workload/variables.h"

/* Whether Flylight itself manages the variable. */
bool persistent_is_internal(const char *name);
/* Whether `flyrpc env set` made the variable. */
bool persistent_has(const struct variables *v, const char *name);
/* Sets a secret, or a variable that persists. Borrows its texts. */
void persistent_set(struct variables *v, const Fly__V1__Variable *variable);
/* Removes any variable. False: there was none of this name. */
bool persistent_unset(struct variables *v, const char *name);
/* Adds those of `before` to `now`. A value from the command line takes precedence, but only a
 * secret replaces a secret. */
void persistent_keep(struct variables *now, const struct variables *before);
/* Removes all of them. */
void persistent_clear(struct variables *v);

/* Takes the value over, and keeps it until the process ends, so that variables can borrow it. */
json_t *persistent_hold(json_t *value);
/* A held object that maps each name to [value, is_secret]. */
json_t *persistent_to_json(const struct variables *v);
/* Sets the variables of such an object, which must be held. */
void persistent_from_json(struct variables *v, json_t *variables);
/* The held JSON object in a variable; an empty one if there is none. */
json_t *persistent_read_record(const struct variables *v, const char *name);
/* Removes the record's empty and false members, and stores the rest, if any. */
void persistent_write_record(struct variables *v, const char *name, json_t *record, bool secret);

#endif
