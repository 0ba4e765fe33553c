#include "node/cluster/managed_etcd/era_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ERA_FILE "era"

uint32_t era_file_read(const struct folder *etcd)
{
    char text[16] = "";
    ssize_t size = -1;
    struct fly_error error;

    if (folder_read(etcd, ERA_FILE, text, sizeof text - 1, &size, &error) != FLY_OK) {
        return 0;
    }
    const unsigned long era = strtoul(text, NULL, 10);
    return era <= UINT8_MAX ? (uint32_t)era : 0;
}

enum fly_status era_file_write(const struct folder *etcd, uint32_t era, struct fly_error *error)
{
    char text[16];
    const int size = snprintf(text, sizeof text, "%" PRIu32 "\n", era);

    return era > 1 ? folder_write(etcd, ERA_FILE, text, (size_t)size, error) : FLY_OK;
}
