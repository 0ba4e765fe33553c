#include "client/source/image/image.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "client/source/image/layout.h"
#include "client/source/image/pulled.h"
#include "client/source/image/registry.h"
#include "client/source/image/skopeo.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { PATH_SIZE = 4096 };

static bool files_forbidden;
static const char *allowed_file;
static image_arch_source *arch_source;
static image_level_source *level_source;
static image_variant_check *variant_check;
static void *arch_user;

void image_forbid_files(void)
{
    files_forbidden = true;
    skopeo_distrust_loopback();
}

void image_allow_file(const char *path)
{
    allowed_file = path;
}

void image_prefer_arch(image_arch_source *source, image_level_source *level,
                       image_variant_check *check, void *user)
{
    arch_source = source;
    level_source = level;
    variant_check = check;
    arch_user = user;
}

const char *image_own_arch(void)
{
    static struct utsname name;

    FLY_CHECK(uname(&name) == 0);
    return strcmp(name.machine, "x86_64") == 0    ? "amd64"
           : strcmp(name.machine, "aarch64") == 0 ? "arm64"
                                                  : name.machine;
}

/* What can have a tag behind it: a folder called nginx does not hide nginx:1.27. */
static bool holds_image(const char *path)
{
    char layout[PATH_SIZE + 16];
    struct stat info;

    (void)snprintf(layout, sizeof layout, "%s/oci-layout", path);
    return stat(path, &info) == 0 && (S_ISREG(info.st_mode) || access(layout, F_OK) == 0);
}

/* Whether an image is on this machine; its path, and the tag behind it or NULL. */
static bool is_file(const char *from, char path[static PATH_SIZE], const char **tag)
{
    *tag = NULL;
    if (!fly_copy_string(path, PATH_SIZE, from) || access(path, F_OK) == 0) {
        return true;
    }
    for (char *colon = strrchr(path, ':'); colon != NULL; colon = strrchr(path, ':')) {
        *colon = '\0';
        if (holds_image(path)) {
            *tag = from + (colon - path) + 1;
            return true;
        }
    }
    (void)fly_copy_string(path, PATH_SIZE, from);
    const char *slash = strrchr(from, '/');
    return from[0] == '/' || from[0] == '.' || strstr(slash != NULL ? slash : from, ".tar") != NULL;
}

bool image_is_file(const char *from)
{
    char path[PATH_SIZE];
    const char *tag = NULL;

    return is_file(from, path, &tag);
}

static struct manifest_wish wish_for(const char *arch)
{
    return (struct manifest_wish){.arch = arch != NULL ? arch : image_own_arch(),
                                  .arch_given = arch != NULL,
                                  .preferred = arch != NULL ? NULL : arch_source,
                                  .level = level_source,
                                  .runs = variant_check,
                                  .user = arch_user};
}

/* Whether an index would still supply the image's architecture. The hosts may have changed. */
static bool is_still_preferred(const struct image *image, const struct manifest_wish *wish)
{
    if (wish->arch_given || strcmp(image->manifest, image->tag_digest) == 0) {
        return true;
    }
    const char *preferred = wish->preferred != NULL ? wish->preferred(wish->user) : NULL;
    return strcmp(image->arch, preferred != NULL ? preferred : wish->arch) == 0;
}

/* Reads the image that a release runs, although the release does not record its configuration. */
static enum fly_status read_unrecorded(struct image *image, const struct manifest_wish *wish,
                                       struct fly_error *error)
{
    const struct image live = *image;
    char pinned[IMAGE_NAME_MAX + 1 + IMAGE_DIGEST_TEXT_SIZE];

    (void)snprintf(pinned, sizeof pinned, "%s@%s", live.name, live.manifest);
    *image = (struct image){.name = live.name};
    const bool pins = live.manifest[0] != '\0' && strchr(live.name, '@') == NULL;
    const enum fly_status status = registry_read(image, pins ? pinned : live.name, wish, error);
    if (status == FLY_OK && !pulled_same_layers(image, &live)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "has moved, and the live release does not record its version: name "
                             "the image by its digest, or update it with '--pull always'");
    }
    return status;
}

enum fly_status image_read_registry(struct image *image, const char *name, const char *arch,
                                    struct image_live live, struct fly_error *error)
{
    const struct manifest_wish wish = wish_for(arch);
    const Fly__V1__Workload *w = live.workload;
    bool can_stay = false;

    if (w != NULL && w->image != NULL && w->release != NULL && strcmp(w->image->name, name) == 0 &&
        (arch == NULL || strcmp(arch, w->release->arch) == 0)) {
        pulled_read_identity(image, w);
        const bool recorded = pulled_read_config(image, w);
        if (live.pull == IMAGE_PULL_MISSING) {
            return recorded ? FLY_OK : read_unrecorded(image, &wish, error);
        }
        can_stay = recorded;
        if (recorded && is_still_preferred(image, &wish)) {
            const enum fly_status status =
                strchr(name, '@') != NULL ? FLY_OK : registry_refresh(image, &wish, error);
            image->can_stay = status != FLY_OK;
            return status;
        }
        image_fini(image);
    }
    *image = (struct image){.name = name};
    const enum fly_status status = registry_read(image, name, &wish, error);
    image->can_stay = can_stay && status != FLY_OK;
    return status;
}

enum fly_status image_read(struct image *image, const char *from, const char *arch,
                           struct fly_error *error)
{
    struct manifest_wish wish = wish_for(arch);
    const char *slash = strrchr(from, '/');
    char path[PATH_SIZE];

    *image = (struct image){.name = from};
    if (from[0] == '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "is empty: specify an image");
    }
    if (!is_file(from, path, &wish.tag)) {
        return registry_read(image, from, &wish, error);
    }
    if (files_forbidden && (allowed_file == NULL || strcmp(from, allowed_file) != 0)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "is not a registry image");
    }
    image->name = slash != NULL && slash[1] != '\0' ? slash + 1 : from;
    return image_layout_read(image, path, &wish, error);
}

void image_fini(struct image *image)
{
    for (size_t i = 0; i < image->layer_count; i++) {
        if (image->layers[i].fd >= 0) {
            (void)close(image->layers[i].fd);
        }
    }
    json_decref(image->config);
    *image = (struct image){0};
}

enum fly_status image_read_layer(struct image *image, size_t layer, uint64_t offset, void *out,
                                 size_t size, struct fly_error *error)
{
    const struct image_layer *from = &image->layers[layer];

    if (from->fd < 0 && image->built) {
        return fly_error_set(error, FLY_UNAVAILABLE,
                             "needs a layer of the live release, whose host does not answer: "
                             "deploy again");
    }
    enum fly_status status = from->fd < 0 ? registry_fetch(image, layer, error) : FLY_OK;

    if (status == FLY_OK &&
        pread(from->fd, out, size, (off_t)(from->offset + offset)) != (ssize_t)size) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "a layer of the image cannot be read");
    }
    return status;
}
