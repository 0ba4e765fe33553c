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

enum { IMAGE_DIGEST_SIZE = 32, IMAGE_ORIGIN_SIZE = 512 };

struct image_layer {
    uint8_t digest[IMAGE_DIGEST_SIZE]; /* SHA-256 of its archive as it is */
    uint64_t size;
    int fd; /* which has the archive, from `offset` on; -1: it is still in its registry */
    uint64_t offset;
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
    json_t *config;                 /* owns the texts */
    char origin[IMAGE_ORIGIN_SIZE]; /* for skopeo, where the layers are; "": here */
};

/* `from`: FILE, FILE:TAG or the name in a registry; what exists is a file. `arch`: of the wanted
 * one of several; NULL: like this machine, unless there is only another. INVALID_ARGUMENT: `from`
 * is to be changed; otherwise something does not work now. Errors go on after the image's name: "is
 * ...", "has ...". Finish it in every case. */
enum fly_status image_read(struct image *image, const char *from, const char *arch,
                           struct fly_error *error);
/* The same for a name in a registry, even if a local file has that name. */
enum fly_status image_read_registry(struct image *image, const char *name, const char *arch,
                                    struct fly_error *error);
/* From now on, image_read without `arch` calls `source` when it must choose among several images.
 * `source` returns NULL for this machine's architecture. */
typedef const char *image_arch_source(void *user);
void image_prefer_arch(image_arch_source *source, void *user);
/* This machine's architecture, as images name it: "amd64". */
const char *image_own_arch(void);
/* From now on, image_read refuses images on this machine. For names that strangers chose. */
void image_forbid_files(void);
/* Whether image_read takes `from` for a path on this machine. */
bool image_is_file(const char *from);
void image_fini(struct image *image);

/* Bytes of a layer's archive, which has so many there. Fetches the layers if need be. Errors as
 * above. */
enum fly_status image_read_layer(struct image *image, size_t layer, uint64_t offset, void *out,
                                 size_t size, struct fly_error *error);

#endif
