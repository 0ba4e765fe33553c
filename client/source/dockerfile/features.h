/* features - finds Dockerfile syntax that older versions of buildah lack, or that reads local
 * files. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_FEATURES_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_FEATURES_H

#include <stdbool.h>

enum { DOCKERFILE_FEATURE_SIZE = 32 };

struct dockerfile_feature {
    char name[DOCKERFILE_FEATURE_SIZE]; /* "COPY --link" */
    unsigned line;                      /* on which its instruction starts */
};

/* The first feature in the text that this buildah lacks. `version` is 128 for buildah 1.28. */
bool dockerfile_find_unsupported(const char *text, unsigned version,
                                 struct dockerfile_feature *out);

/* 128 for "buildah version 1.28.2" or "1.28"; 0: the text has no version. */
unsigned dockerfile_parse_version(const char *text);

/* buildah's prefixes for images that are not in a registry. The list ends with NULL. */
extern const char *const dockerfile_local_transports[];
/* The first FROM, --from or --mount that has such a prefix literally. `name` is the prefix. */
bool dockerfile_find_local_image(const char *text, struct dockerfile_feature *out);

#endif
