#include "node/cluster/managed_etcd/choice.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/cluster/managed_etcd/council.h"
#include "node/cluster/managed_etcd/council_logs.h"

#define CHOICE_FILE "choice"
#define HOME_FILE "home"

uint16_t choice_read(const struct folder *etcd)
{
    char text[16] = "";
    ssize_t size = -1;
    struct fly_error error;
    uint16_t choice = 0;

    if (folder_read(etcd, CHOICE_FILE, text, sizeof text - 1, &size, &error) == FLY_OK) {
        choice = (uint16_t)strtoul(text, NULL, 10);
    }
    return !council_is_local(choice) && folder_has(etcd, HOME_FILE) ? council_choose(choice, true)
                                                                    : choice;
}

enum fly_status choice_write(const struct folder *etcd, uint16_t choice, struct fly_error *error)
{
    char text[16];
    const int size = snprintf(text, sizeof text, "%u\n", choice);
    const enum fly_status status =
        council_is_local(choice) ? FLY_OK : folder_remove(etcd, HOME_FILE, error);

    return status == FLY_OK ? folder_write(etcd, CHOICE_FILE, text, (size_t)size, error) : status;
}
