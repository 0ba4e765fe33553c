/*
 * image - what `flyrpc launch --image` runs, read from where a person has it: a file of `docker
 * save` in its older or newer form, an OCI layout as a folder or a tar archive, or a registry.
 *
 * The layers stay where they are, as their maker packed them. Those of a registry are fetched when
 * the first byte of one is read: most launches need none, since a host has them already.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_IMAGE_H
#define FLY_CLIENT_SOURCE_IMAGE_IMAGE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/status.h"
#include "proto/model/workload.h"

enum {
    IMAGE_DIGEST_SIZE = 32,
    IMAGE_DIGEST_TEXT_SIZE = sizeof "sha256:" + (size_t)2 * IMAGE_DIGEST_SIZE,
    IMAGE_NAME_MAX = 412, /* in a registry */
};

struct image_layer {
    uint8_t digest[IMAGE_DIGEST_SIZE]; /* SHA-256 of its archive as it is */
    uint64_t size;
    int fd; /* which has the archive, from `offset` on; -1: it is still in its registry */
    uint64_t offset;
    bool on_host; /* the host that gets the image has it, so it is not fetched with other layers */
};

struct image_words {
    const char *list[WORKLOAD_WORDS_MAX];
    size_t count;
};

struct image {
    const char *name; /* for people: "nginx:1.27", "app.tar" */
    /* what its maker says; the texts live as long as the image, and are "" where he says nothing */
    const char *arch; /* "amd64" */
    struct image_words entrypoint;
    struct image_words arguments; /* for the entry point; without one, the command */
    struct image_words variables; /* NAME=VALUE */
    const char *user;
    const char *folder;
    const char *stop_signal;
    uint32_t port;                                  /* the lowest that it listens on; 0: none */
    uint32_t others;                                /* so many more */
    struct image_layer layers[WORKLOAD_LAYERS_MAX]; /* the lowest first, each once */
    size_t layer_count;
    json_t *config; /* owns the texts */
    /* Only an image of a registry has these, as in fly.v1.Release. */
    char manifest[IMAGE_DIGEST_TEXT_SIZE];
    char tag_digest[IMAGE_DIGEST_TEXT_SIZE];
    bool built;    /* by a host, which sent only the layers that no live release has */
    bool can_stay; /* after a failure: IMAGE_PULL_MISSING would have kept the live image */
};

enum image_pull {
    IMAGE_PULL_TAG,     /* look up the tag */
    IMAGE_PULL_ALWAYS,  /* and those of a build's base images */
    IMAGE_PULL_MISSING, /* keep the live image */
};

/* What a process runs now. It counts only if its image has the wanted name and architecture. */
struct image_live {
    const Fly__V1__Workload *workload; /* NULL: nothing */
    enum image_pull pull;
};

/* `from`: FILE, FILE:TAG or the name in a registry; what exists is a file. `arch`: of the wanted
 * one of several; NULL: like this machine, unless there is only another. INVALID_ARGUMENT: `from`
 * is to be changed; otherwise something does not work now. Errors go on after the image's name: "is
 * ...", "has ...". Finish it in every case. */
enum fly_status image_read(struct image *image, const char *from, const char *arch,
                           struct fly_error *error);
/* The same for a name in a registry, even if a local file has that name. It asks the registry only
 * for what `live` does not tell. */
enum fly_status image_read_registry(struct image *image, const char *name, const char *arch,
                                    struct image_live live, struct fly_error *error);
/* From now on, image_read without `arch` calls `source` when it must choose among several images.
 * `source` returns NULL for this machine's architecture. */
typedef const char *image_arch_source(void *user);
/* A pull asks this before it takes a variant that some processors lack. False: no host runs it. */
typedef bool image_variant_check(void *user, const char *arch, const char *variant);
/* The lowest level that the hosts of an architecture report, such as "v2". NULL: one is unknown. */
typedef const char *image_level_source(void *user, const char *arch);
void image_prefer_arch(image_arch_source *source, image_level_source *level,
                       image_variant_check *check, void *user);
/* This machine's architecture, as images name it: "amd64". */
const char *image_own_arch(void);
/* From now on, image_read refuses images on this machine, and a registry on loopback needs TLS. For
 * names that strangers chose. */
void image_forbid_files(void);
/* Makes an exception for an archive that this process has written. The path is borrowed. */
void image_allow_file(const char *path);
/* Whether image_read takes `from` for a path on this machine. */
bool image_is_file(const char *from);
void image_fini(struct image *image);

/* Bytes of a layer's archive, which has so many there. Fetches the missing layers if need be.
 * Errors as above. */
enum fly_status image_read_layer(struct image *image, size_t layer, uint64_t offset, void *out,
                                 size_t size, struct fly_error *error);

#endif
