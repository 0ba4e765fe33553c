#include "node/cluster/managed_etcd/era_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ERA_FILE "era"
#define PROVEN "proven\n"

struct council_store era_file_read(const struct folder *etcd, bool *is_proven)
{
    char text[32] = "";
    char *rest = NULL;
    ssize_t size = -1;
    struct fly_error error;

    *is_proven = false;
    if (folder_read(etcd, ERA_FILE, text, sizeof text - 1, &size, &error) != FLY_OK) {
        return (struct council_store){.era = 0};
    }
    const unsigned long era = strtoul(text, &rest, 10);
    const unsigned long mark = strtoul(rest, &rest, 10);
    if (era > UINT8_MAX || mark > UINT16_MAX) {
        return (struct council_store){.era = 0};
    }
    *is_proven = strcmp(rest, "\n" PROVEN) == 0;
    return (struct council_store){.era = (uint32_t)era, .mark = (uint16_t)mark};
}

enum fly_status era_file_write(const struct folder *etcd, struct council_store store,
                               bool is_proven, struct fly_error *error)
{
    char text[32];
    const int size = snprintf(text, sizeof text, "%" PRIu32 "\n%u\n%s", store.era, store.mark,
                              is_proven ? PROVEN : "");

    return store.era > 1 ? folder_write(etcd, ERA_FILE, text, (size_t)size, error) : FLY_OK;
}
