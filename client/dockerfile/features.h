/* features - finds Dockerfile syntax that Docker supports and older versions of buildah do not. */
#ifndef FLY_CLIENT_DOCKERFILE_FEATURES_H
#define FLY_CLIENT_DOCKERFILE_FEATURES_H

#include <stdbool.h>

enum { DOCKERFILE_FEATURE_SIZE = 32 };

struct dockerfile_feature {
    char name[DOCKERFILE_FEATURE_SIZE]; /* "COPY --link" */
    unsigned line;                      /* on which its instruction starts */
};

/* The first feature in the text that this buildah lacks. `version` is 128 for buildah 1.28. */
bool dockerfile_find_unsupported(const char *text, unsigned version,
                                 struct dockerfile_feature *out);

#endif
