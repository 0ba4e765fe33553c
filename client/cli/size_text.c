/* size_text - a VM's size and reservation for people (print.h). */
#include <stdio.h>

#include "client/cli/print.h"
#include "proto/base/time.h"

void command_cores_text(uint32_t cores, struct reservation reservation,
                        char out[static CORES_TEXT_SIZE])
{
    if (!reservation_is_partial(reservation)) {
        (void)snprintf(out, CORES_TEXT_SIZE, "%u", cores);
    } else if (reservation.millicores != 0) {
        (void)millicores_format(reservation.millicores, out);
    } else if (cores == 1) {
        (void)snprintf(out, CORES_TEXT_SIZE, "shared");
    } else {
        (void)snprintf(out, CORES_TEXT_SIZE, "%ux shared", cores);
    }
}

void command_size_text(uint32_t cores, uint64_t memory_bytes, struct reservation reservation,
                       char out[static COMMAND_SIZE_TEXT])
{
    const struct reservation amount = reservation_amount(cores, memory_bytes, reservation);
    const bool shares_memory = amount.memory_bytes < memory_bytes;
    char number[CORES_TEXT_SIZE];
    char limit[FLY_TIME_TEXT_SIZE];
    char reserved[FLY_TIME_TEXT_SIZE];

    command_cores_text(cores, reservation, number);
    fly_size_format(memory_bytes, limit);
    fly_size_format(amount.memory_bytes, reserved);
    (void)snprintf(out, COMMAND_SIZE_TEXT, "%s %s, %s%s%s%s", number,
                   reservation_shares_cpu(reservation) ? "CPU"
                   : amount.millicores == MILLICORES   ? "core"
                                                       : "cores",
                   limit, shares_memory ? " (" : "", shares_memory ? reserved : "",
                   shares_memory ? " reserved)" : "");
}
