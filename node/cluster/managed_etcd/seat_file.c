#include "node/cluster/managed_etcd/seat_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SEAT_FILE "seat"

enum { FILE_MAX = ROSTER_TEXT_SIZE + 128 };

static const char *const ways[] = {[JOINS] = "existing", [FOUNDS] = "new", [RESCUED] = "rescued"};

enum fly_status seat_file_write(const struct folder *etcd, uint32_t seat, enum member_way way,
                                const char *members, struct fly_error *error)
{
    char text[FILE_MAX];
    int size = snprintf(text, sizeof text, "flylight-seat 1\nseat %" PRIx32 " %s\nmembers %s\n",
                        seat, ways[way], members);

    if (size < 0 || (size_t)size >= sizeof text || strpbrk(members, " \n") != NULL ||
        (seat != 0 && members[0] == '\0')) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid etcd member list");
    }
    return folder_write(etcd, SEAT_FILE, text, (size_t)size, error);
}

enum fly_status seat_file_read(const struct folder *etcd, uint32_t *seat, enum member_way *way,
                               char members[static ROSTER_TEXT_SIZE], struct fly_error *error)
{
    char text[FILE_MAX];
    char state[16] = "";
    ssize_t size = -1;
    enum fly_status status = folder_read(etcd, SEAT_FILE, text, sizeof text - 1, &size, error);

    if (status != FLY_OK || size < 0) {
        return status;
    }
    text[size] = '\0';
    members[0] = '\0';
    /* NOLINTNEXTLINE(cert-err34-c): this node wrote the number */
    if (sscanf(text, "flylight-seat 1 seat %" SCNx32 " %15s members %511s", seat, state, members) <
        2) {
        return fly_error_set(error, FLY_DATA_LOSS, "%.200s/" SEAT_FILE ": invalid file format",
                             etcd->dir);
    }
    for (enum member_way each = JOINS; each <= RESCUED; each++) {
        *way = strcmp(state, ways[each]) == 0 ? each : *way;
    }
    return FLY_OK;
}
