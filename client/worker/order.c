#include "client/worker/order.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "client/lib/output/notice.h"
#include "proto/base/check.h"
#include "proto/base/program.h"
#include "proto/model/backup_repository.h"
#include "proto/model/check_worker.h"

enum { PREFIX_MAX = 11, LENGTH_DELIMITED = 2 };

/* The file of a 0.13 node is the value of one field of an order. */
static const struct mode {
    const char *option;
    Fly__Worker__Order__JobCase field;
} modes[] = {
    {WORKER_ORDER_OPTION, FLY__WORKER__ORDER__JOB__NOT_SET},
    {EDGE_WORKER_OPTION, FLY__WORKER__ORDER__JOB_COMMAND_LINE},
    {BACKUP_WORKER_OPTION, FLY__WORKER__ORDER__JOB_BACKUP},
    {CHECK_WORKER_OPTION, FLY__WORKER__ORDER__JOB_CHECK},
    {WEBHOOK_WORKER_OPTION, FLY__WORKER__ORDER__JOB_CURL_CONFIG},
};

/* Writes the tag and the length of a field whose number is below 16. Returns their size. */
static size_t put_prefix(uint8_t *out, unsigned field, size_t length)
{
    size_t size = 0;

    out[size++] = (uint8_t)(field << 3 | LENGTH_DELIMITED);
    for (; length >= 0x80; length >>= 7) {
        out[size++] = (uint8_t)(length | 0x80);
    }
    out[size++] = (uint8_t)length;
    return size;
}

static Fly__Worker__Order *unpack(const struct mode *mode)
{
    struct stat file;

    if (fstat(EDGE_WORKER_ARGUMENTS_FD, &file) != 0 || !S_ISREG(file.st_mode)) {
        return NULL;
    }
    const size_t size = (size_t)file.st_size;
    uint8_t *bytes = malloc(PREFIX_MAX + size);
    FLY_CHECK(bytes != NULL);
    const size_t prefix =
        mode->field != FLY__WORKER__ORDER__JOB__NOT_SET ? put_prefix(bytes, mode->field, size) : 0;
    Fly__Worker__Order *order =
        pread(EDGE_WORKER_ARGUMENTS_FD, bytes + prefix, size, 0) == (ssize_t)size
            ? fly__worker__order__unpack(NULL, prefix + size, bytes)
            : NULL;
    free(bytes);
    (void)close(EDGE_WORKER_ARGUMENTS_FD);
    return order;
}

/* A deploy must not drop a setting that only a newer node knows. */
static bool is_known(const Fly__Worker__Order *order)
{
    const Fly__V1__StartDeployRequest *deploy =
        order->job_case == FLY__WORKER__ORDER__JOB_DEPLOY ? order->deploy : NULL;

    return order->base.n_unknown_fields == 0 &&
           (deploy == NULL ||
            (deploy->base.n_unknown_fields == 0 &&
             (deploy->settings == NULL || deploy->settings->base.n_unknown_fields == 0)));
}

static Fly__Worker__Order *read_order(const struct mode *mode)
{
    Fly__Worker__Order *order = unpack(mode);
    const bool known = order == NULL || is_known(order);

    if (known && order != NULL && order->job_case != FLY__WORKER__ORDER__JOB__NOT_SET) {
        return order;
    }
    if (order != NULL) {
        fly__worker__order__free_unpacked(order, NULL);
    }
    if (!known) {
        fly_program_say("flyrpc is older than the node that started it: restart the node");
        exit(EXIT_TRY_AGAIN);
    }
    fly_program_say("only flynode uses %s", mode->option);
    exit(EXIT_USAGE);
}

Fly__Worker__Order *worker_order_read(const char *option)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(modes); i++) {
        if (strcmp(option, modes[i].option) == 0) {
            if (getenv(NOTICE_RECORD_VARIABLE) != NULL) {
                notice_use_records();
            }
            return read_order(&modes[i]);
        }
    }
    return NULL;
}
