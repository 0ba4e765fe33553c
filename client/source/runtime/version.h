/* version - matches versions against the ranges that package managers use. No I/O and no heap. */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_VERSION_H
#define FLY_CLIENT_SOURCE_RUNTIME_VERSION_H

#include <stdbool.h>
#include <stddef.h>

enum { VERSION_TAG_SIZE = 32, VERSION_TEXT_SIZE = 128, VERSION_NEEDS_MAX = 256 };

/* All accept the same operators. They differ where a version has fewer than three numbers. */
enum version_syntax {
    VERSION_NPM,      /* >1.2 excludes 1.2.5, and ~1.2 ends before 1.3 */
    VERSION_PYTHON,   /* >1.2 includes 1.2.5; also for Ruby's ~> */
    VERSION_COMPOSER, /* as Python, but ~1.2 ends before 2 */
};

enum version_match { VERSION_INVALID, VERSION_NO, VERSION_YES };

/* `version` is an installed one, such as "20.11.1". Missing numbers are 0. */
enum version_match version_matches(const char *range, enum version_syntax syntax,
                                   const char *version);

struct version_need {
    char source[VERSION_TEXT_SIZE]; /* for people: ".nvmrc" */
    char range[VERSION_TEXT_SIZE];
    enum version_syntax syntax;
};

/* Ranges that at least one image tag satisfies together. */
struct version_needs {
    const char *const *series; /* the usual tags, such as "3.12": the best first, and NULL last */
    struct version_need list[VERSION_NEEDS_MAX];
    size_t count;
};

/* VERSION_NO: the range contradicts the earlier ones, or the list is full. It is then not added. */
enum version_match version_needs_add(struct version_needs *needs, const struct version_need *need);
/* The first range that an installed version fails; NULL: none. */
const struct version_need *version_needs_unmet(const struct version_needs *needs,
                                               const char *version);
/* A tag stands for the newest version that begins with it. Prefers `earlier`, which may be NULL,
 * then the series, and then a version that a range names. */
void version_needs_choose(const struct version_needs *needs, const char *earlier,
                          char tag[static VERSION_TAG_SIZE]);

#endif
