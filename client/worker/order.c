#include "client/worker/order.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "client/lib/output/notice.h"
#include "proto/base/check.h"
#include "proto/base/program.h"
#include "proto/model/edge_worker.h"

static Fly__Worker__Order *unpack(void)
{
    struct stat file;

    if (fstat(EDGE_WORKER_ARGUMENTS_FD, &file) != 0 || !S_ISREG(file.st_mode)) {
        return NULL;
    }
    const size_t size = (size_t)file.st_size;
    uint8_t *bytes = malloc(size + 1);
    FLY_CHECK(bytes != NULL);
    Fly__Worker__Order *order = pread(EDGE_WORKER_ARGUMENTS_FD, bytes, size, 0) == (ssize_t)size
                                    ? fly__worker__order__unpack(NULL, size, bytes)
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

static Fly__Worker__Order *read_order(void)
{
    Fly__Worker__Order *order = unpack();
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
    fly_program_say("only flynode uses " WORKER_ORDER_OPTION);
    exit(EXIT_USAGE);
}

Fly__Worker__Order *worker_order_read(const char *option)
{
    if (strcmp(option, WORKER_ORDER_OPTION) != 0) {
        return NULL;
    }
    if (getenv(NOTICE_RECORD_VARIABLE) != NULL) {
        notice_use_records();
    }
    return read_order();
}
