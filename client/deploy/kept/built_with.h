/*
 * built_with - which of an app's variables its build got, and whether they have changed since.
 *
 * The release's record (record.h) has this as its member "built":
 *   {"variables":"all","digest":"9f2c…","is_salted":true}
 * "variables" is "all", "packages" for the settings of package managers, or an array of names.
 * An image's digest shows whether its build has changed. Files are built only for a new release,
 * so the digest of their variables decides. It enters `made_of` once it has changed, which leaves
 * the releases of older clients as they are.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_BUILT_WITH_H
#define FLY_CLIENT_DEPLOY_KEPT_BUILT_WITH_H

#include <jansson.h>

#include "client/workload/variables.h"

#define BUILT_MEMBER "built"
#define BUILT_ALL "all"
#define BUILT_PACKAGES "packages"

/* An app's variables by name, with null for each secret. `in_files` has those of its files, and
 * `before` those of its live release; both may be NULL. The caller frees the object. */
json_t *built_with_variables(json_t *in_files, const struct variables *given,
                             const struct variables *before);

/* The member for a build that gets `scope`, which it takes over. */
json_t *built_with_make(json_t *scope);
/* Adds the digest of the `variables` in the member's scope, and of `arguments`, which may be NULL.
 * `record` is that of the live release. Returns a text for `made_of`; NULL: none is needed. */
const char *built_with_add_digest(json_t *built, json_t *variables, json_t *arguments,
                                  const json_t *record);

/* For a change of the variable `name` without a build. `variables` are the main process's. True:
 * the build got this variable. Otherwise the record may note the change for the next deploy. */
bool built_with_note_change(struct variables *variables, const char *name);

#endif
