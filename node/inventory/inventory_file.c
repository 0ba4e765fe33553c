/*
 * inventory_file - a file of machines or regions, read whole; or what ships with the program.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_parts.h"
#include "proto/base/file.h"

static enum fly_status refuse_errno(const char *path, int number, struct fly_error *error)
{
    enum fly_status status = FLY_UNAVAILABLE;

    if (number == ENOENT || number == ENOTDIR) {
        status = FLY_NOT_FOUND;
    } else if (number == EACCES || number == EPERM) {
        status = FLY_PERMISSION_DENIED;
    }
    return fly_error_set(error, status, "%s: %s", path, strerror(number));
}

static enum fly_status read_all(int fd, const char *path, uint8_t **data, size_t *size,
                                struct fly_error *error)
{
    size_t room = 0;

    *data = NULL;
    *size = 0;
    for (;;) {
        if (*size == room) {
            room = room == 0 ? 65536 : room * 2;
            uint8_t *grown = realloc(*data, room);
            if (grown == NULL) {
                return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "%s: out of memory", path);
            }
            *data = grown;
        }
        const ssize_t got = fly_read_all(fd, *data + *size, room - *size);
        if (got < 0) {
            return refuse_errno(path, errno, error);
        }
        if (got == 0) {
            return FLY_OK;
        }
        *size += (size_t)got;
        if (*size > INVENTORY_FILE_SIZE_MAX) {
            return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "%s: is larger than %d MiB", path,
                                 INVENTORY_FILE_SIZE_MAX >> 20);
        }
    }
}

typedef enum fly_status parse_fn(struct inventory *inventory, const char *name,
                                 struct fly_bytes text, struct fly_error *error);

static enum fly_status load(struct inventory *inventory, const char *path, parse_fn *parse,
                            struct fly_error *error)
{
    /* a pipe somebody left lying there must not hang the start */
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint8_t *data = NULL;
    size_t size = 0;
    struct stat info;
    enum fly_status status;

    if (fd < 0) {
        return refuse_errno(path, errno, error);
    }
    if (fstat(fd, &info) != 0) {
        status = refuse_errno(path, errno, error);
    } else if (!S_ISREG(info.st_mode)) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: is not a regular file", path);
    } else {
        status = read_all(fd, path, &data, &size, error);
    }
    (void)close(fd);
    if (status == FLY_OK) {
        status = parse(inventory, path, (struct fly_bytes){data, size}, error);
    }
    free(data);
    return status;
}

enum fly_status inventory_load_regions(struct inventory *inventory, const char *path,
                                       struct fly_error *error)
{
    return path[0] == '\0' ? inventory_parse_regions(inventory, "the shipped regions",
                                                     inventory_shipped_regions(), error)
                           : load(inventory, path, inventory_parse_regions, error);
}

enum fly_status inventory_load_machines(struct inventory *inventory, const char *path,
                                        struct fly_error *error)
{
    return path[0] == '\0' ? inventory_parse_machines(inventory, "the shipped machines",
                                                      inventory_shipped_machines(), error)
                           : load(inventory, path, inventory_parse_machines, error);
}
