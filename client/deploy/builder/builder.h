/* builder - decides whether this computer or a host builds a Dockerfile, and with which
 * buildah. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_BUILDER_H
#define FLY_CLIENT_DEPLOY_BUILDER_BUILDER_H

#include "client/workload/launch_options.h"
#include "proto/model/builder.h"

/* For syntax that a host's own buildah lacks. The digest decides what is pulled, and the tag shows
 * its version. */
#define BUILDER_IMAGE                                                                              \
    "quay.io/buildah/stable:v1.43.5-immutable"                                                     \
    "@sha256:7c2b605262748ace2c5c57c5550942d0adad57aec82ede3070927722306c0ffb"
enum { BUILDER_IMAGE_VERSION = 143, BUILDER_TIMEOUT_MS = 3600000 };

enum builder_place { BUILDER_NOWHERE, BUILDER_LOCAL, BUILDER_HOST };

struct builder_options {
    enum builder_place place; /* --builder; NOWHERE: not given */
    int64_t timeout_ms;       /* --build-timeout; 0: not given */
};

struct builder_request {
    struct command *command;
    const struct builder_options *options;
    const struct launch_input *app; /* its regions and memory apply to a build on a host */
    const char *arch;               /* of the image; NULL: that of the hosts */
    bool isolated; /* a stranger wrote the source, so this computer builds nothing */
    bool any_arch; /* nothing in the image will run */
};

struct builder {
    enum builder_place place;
    char reason[FLY_ERROR_TEXT_SIZE]; /* follows "because"; NOWHERE: why no host can build */
    /* The rest is for BUILDER_HOST. */
    struct launching_candidates hosts; /* the preferred one first; none: there is no cluster */
    char arch[FLY_ARCH_SIZE];
    char image[BUILDER_SETTING_SIZE]; /* "": the hosts' own buildah */
    unsigned version;                 /* of the hosts' own buildah; 0: it cannot read the text */
};

/* Takes the value of --build-timeout. May call command_usage. */
void builder_take_timeout(struct builder_options *options, const char *value);

/* For a Dockerfile with this text. */
void builder_choose(const struct builder_request *request, const char *text, struct builder *out);
/* {"place", "host", "image", "reason"} for --plan, which the caller frees. */
json_t *builder_describe(const struct builder *builder);
/* Prints that object as a line of --plan. Prints nothing for NULL. */
void builder_put_line(const json_t *described);

#endif
