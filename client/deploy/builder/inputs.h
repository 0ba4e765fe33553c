/* inputs - packs what builder.sh reads: the context, the Dockerfile and the settings. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_INPUTS_H
#define FLY_CLIENT_DEPLOY_BUILDER_INPUTS_H

#include "client/source/dockerfile/build.h"
#include "fly/v1/common.pb-c.h"

struct builder_inputs {
    const struct dockerfile_build *build;
    const char *text; /* of the Dockerfile */
    const char *arch;
    bool untrusted;             /* as in struct context */
    const Fly__V1__Image *live; /* hosts have its layers, so the result omits them; may be NULL */
    /* inputs_pack sets this, and the caller frees it: {"name", "source", "tag"} by the key with
     * which builder.sh knows a base image. */
    json_t *bases;
};

/* Returns an open tar archive, or -1. `directory` is for temporary files. */
int inputs_pack(struct builder_inputs *inputs, const char *directory, struct fly_error *error);
/* The same for the contents of a directory, which it then removes. */
int inputs_pack_directory(const char *directory, struct fly_error *error);

#endif
