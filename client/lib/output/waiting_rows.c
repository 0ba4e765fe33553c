#include "client/lib/output/waiting_rows.h"

#include "client/lib/output/shape.h"
#include "proto/base/append.h"

const char *waiting_row_text(const Fly__V1__WaitingRow *row, char out[static WAITING_ROW_TEXT_SIZE])
{
    const size_t max = WAITING_ROW_TEXT_SIZE;
    size_t used = 0;

    fly_text_append(out, max, &used, "row %.63s", row->row);
    if (row->address[0] != '\0') {
        fly_text_append(out, max, &used, " (%.127s)", row->address);
    }
    if (row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_RENAMED) {
        fly_text_append(out, max, &used,
                        " is still listed as machine %.63s, which answers to both names until it "
                        "has no VMs",
                        row->machine);
    } else if (row->is_host) {
        fly_text_append(out, max, &used,
                        " is ignored, because a host has that name. Rename the row, or delete it");
    } else if (row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_NAME_TAKEN) {
        fly_text_append(out, max, &used,
                        " has no machine yet: %.63s keeps its present address and region until its "
                        "reservations, bookings and other VMs have ended. If the row means another "
                        "machine, rename it",
                        row->machine);
    } else if (row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_ADDRESS_TAKEN) {
        fly_text_append(out, max, &used,
                        " has the address of machine %.63s of %.63s, so the two count as one "
                        "machine. Correct an address, or delete one of the rows",
                        row->machine, row->peer);
    } else {
        fly_text_append(out, max, &used,
                        " has no machine: it waits for %.63s, which is unreachable. Start that "
                        "peer, or remove it with flyrpc machines remove",
                        row->peer);
    }
    return out;
}

json_t *waiting_row_json(const Fly__V1__WaitingRow *row)
{
    const char *waits_for = row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_RENAMED         ? "rename"
                            : row->is_host                                           ? "host"
                            : row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_NAME_TAKEN    ? "name"
                            : row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_ADDRESS_TAKEN ? "address"
                                                                                     : "peer";

    return json_pack("{s:o,s:o,s:s,s:o,s:o}", "row", shape_text(row->row), "address",
                     shape_text_or_null(row->address), "waits_for", waits_for, "machine",
                     shape_text_or_null(row->machine), "peer", shape_text_or_null(row->peer));
}
