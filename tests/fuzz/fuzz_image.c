/* Bytes as the file of an image: reading comes to an end, and what is read is within its bounds. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/source/image/image.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct image image;
    struct fly_error error = {0};
    char path[64];
    int fd = memfd_create("image", MFD_CLOEXEC);

    FLY_CHECK(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    enum fly_status status = image_read(&image, path, NULL, &error);
    FLY_CHECK(status == FLY_OK || error.text[0] != '\0');
    for (size_t i = 0; status == FLY_OK && i < image.layer_count; i++) {
        uint8_t byte = 0;
        FLY_CHECK(image.layers[i].size > 0 && image.layers[i].fd >= 0);
        (void)image_read_layer(&image, i, image.layers[i].size - 1, &byte, 1, &error);
    }
    image_fini(&image);
    (void)close(fd);
    return 0;
}
