/*
 * ignore - the patterns of a .dockerignore file, with Docker's rules
 * (https://docs.docker.com/build/concepts/context/#dockerignore-files).
 *
 * Patterns are relative to the root. A pattern that matches a directory also matches its contents,
 * and the last matching pattern decides.
 */
#ifndef FLY_CLIENT_SOURCE_FILES_IGNORE_H
#define FLY_CLIENT_SOURCE_FILES_IGNORE_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/status.h"

struct ignore_rule {
    char *pattern;
    bool includes; /* the line starts with "!" */
};

/* All zero: excludes nothing. */
struct ignore {
    struct ignore_rule *rules;
    size_t count;
};

/* Appends the patterns of a file. INVALID_ARGUMENT: "12: what is wrong". */
enum fly_status ignore_add(struct ignore *ignore, const char *text, struct fly_error *error);
void ignore_fini(struct ignore *ignore);

/* `path` is relative to the root, such as "src/main.c". */
bool ignore_excludes(const struct ignore *ignore, const char *path);
/* Whether a line is "!PATH". A pattern such as "!public" is no decision about one file. */
bool ignore_names(const struct ignore *ignore, const char *path);
/* Whether a "!" pattern may match something in this directory. */
bool ignore_may_include(const struct ignore *ignore, const char *directory);

#endif
