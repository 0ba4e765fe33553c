/*
 * variables - the environment variables that `flyrpc launch` gives a program: --env and --env-file.
 */
#ifndef FLY_CLIENT_WORKLOAD_VARIABLES_H
#define FLY_CLIENT_WORKLOAD_VARIABLES_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/common.pb-c.h"
#include "proto/model/workload.h"

struct variables {
    size_t count;
    Fly__V1__Variable *list[WORKLOAD_VARIABLES_MAX];
    const char *files[WORKLOAD_VARIABLES_MAX]; /* where each stands; NULL: in --env, which wins;
                                                * "": in the image, which yields */
    unsigned lines[WORKLOAD_VARIABLES_MAX];
};

/* NAME=VALUE, or NAME: as it is here. The value is covered where it stood, since `ps` shows a
 * command line to everybody. May call command_usage. */
void variables_take(struct variables *v, const char *text);
void variables_take_file(struct variables *v, const char *path);
/* NAME=VALUE of an image, where nobody said otherwise. False: a program cannot have it, and `error`
 * says why. Those that Flylight sets itself go without a word. */
bool variables_take_image(struct variables *v, const char *text, struct fly_error *error);
/* NAME=VALUE or NAME, as variables_take, of an app's secret. NAME=- reads stdin. */
void variables_take_secret(struct variables *v, const char *text);
/* Calls command_usage if an empty shell variable would replace a secret's value. CI systems pass a
 * missing secret in that way, and no rollback restores a secret. `old` may be NULL. */
void variables_refuse_erasure(const Fly__V1__Variable *old, const Fly__V1__Variable *given);
bool variables_reads_stdin(const char *text);
/* From now on, NAME=- sets a secret to a hyphen. For values that no person typed. */
void variables_take_secrets_literally(void);
/* NULL: there is none of this name. */
const Fly__V1__Variable *variables_get(const struct variables *v, const char *name);
/* One of an earlier release. A secret stands over what files say of it, and any other under all. */
void variables_take_over(struct variables *v, const Fly__V1__Variable *one);
/* False: there was none of the name. */
bool variables_drop(struct variables *v, const char *name);
/* Those that are no secrets, borrowed. */
struct variables variables_without_secrets(const struct variables *v);
/* Sets a copy of `one` in place of any variable of its name. Borrows its texts. */
void variables_replace(struct variables *v, const Fly__V1__Variable *one);
/* Whether the command line gave it, with --env, --env-file or --secret. */
bool variables_is_given(const struct variables *v, const char *name);
/* Fills an empty `to`, which borrows only the texts. */
void variables_copy(struct variables *to, const struct variables *from);
/* Some came by --env. */
bool variables_in_line(const struct variables *v);
/* On stderr, for a launch that is to be run again: no values. */
void variables_put_options(const struct variables *v);

#endif
