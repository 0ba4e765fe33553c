#include "client/deploy/builder/site.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/deploy/builder/side.h"
#include "client/lib/scratch.h"
#include "client/source/detect/app.h"
#include "client/source/image/image.h"

/* The unpacker reads to the end of its input, and the layer is in the middle of the archive. */
static enum fly_status copy_layer(struct image *image, size_t layer, FILE *to,
                                  struct fly_error *error)
{
    static uint8_t bytes[1 << 16];
    const uint64_t all = image->layers[layer].size;

    for (uint64_t offset = 0; offset < all; offset += sizeof bytes) {
        const size_t size = all - offset < sizeof bytes ? (size_t)(all - offset) : sizeof bytes;
        if (image_read_layer(image, layer, offset, bytes, size, error) != FLY_OK) {
            return error->status;
        }
        if (fwrite(bytes, 1, size, to) != size) {
            break;
        }
    }
    return fflush(to) == 0 && ferror(to) == 0 && lseek(fileno(to), 0, SEEK_SET) == 0
               ? FLY_OK
               : fly_error_set(error, FLY_UNAVAILABLE, "cannot be copied: %s", strerror(errno));
}

static enum fly_status unpack_layer(struct image *image, size_t layer, const char *folder,
                                    struct fly_error *error)
{
    char path[SCRATCH_PATH_SIZE + 256];

    (void)snprintf(path, sizeof path, "%s.layer", folder);
    FILE *file = fopen(path, "w+xe");
    if (file == NULL) {
        return fly_error_set(error, FLY_UNAVAILABLE, "cannot be copied: %s", strerror(errno));
    }
    (void)unlink(path);
    enum fly_status status = copy_layer(image, layer, file, error);
    status = status == FLY_OK ? deploy_side_unpack_file(fileno(file), folder, error) : status;
    (void)fclose(file);
    return status;
}

enum fly_status site_image_unpack(const char *archive, const char *folder, struct fly_error *error)
{
    static struct image image;
    enum fly_status status = image_read(&image, archive, NULL, error);

    for (size_t i = 0; status == FLY_OK && i < image.layer_count; i++) {
        status = unpack_layer(&image, i, folder, error);
    }
    image_fini(&image);
    return status == FLY_OK && !app_has(folder, "index.html")
               ? fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "has no index.html: check that the site's theme is present")
               : status;
}
