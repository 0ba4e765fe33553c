#include "client/source/image/image.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "client/source/image/layout.h"
#include "client/source/image/registry.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { PATH_SIZE = 4096 };

static bool files_forbidden;
static image_arch_source *arch_source;
static void *arch_user;

void image_forbid_files(void)
{
    files_forbidden = true;
}

void image_prefer_arch(image_arch_source *source, void *user)
{
    arch_source = source;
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
                                  .user = arch_user};
}

enum fly_status image_read_registry(struct image *image, const char *name, const char *arch,
                                    struct fly_error *error)
{
    const struct manifest_wish wish = wish_for(arch);

    *image = (struct image){.name = name};
    return registry_read(image, name, &wish, error);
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
    if (files_forbidden) {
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
    enum fly_status status = from->fd < 0 ? registry_fetch(image, error) : FLY_OK;

    if (status == FLY_OK &&
        pread(from->fd, out, size, (off_t)(from->offset + offset)) != (ssize_t)size) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "a layer of the image cannot be read");
    }
    return status;
}
