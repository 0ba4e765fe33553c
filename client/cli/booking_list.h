/* booking_list - bookings that have not started, for the commands that show or mention them. */
#ifndef FLY_CLIENT_CLI_BOOKING_LIST_H
#define FLY_CLIENT_CLI_BOOKING_LIST_H

#include "client/cli/command.h"
#include "client/lib/output/text.h"
#include "fly/v1/common.pb-c.h"

/* Sorts `vms` by their starts. */
struct table *booking_table(const Fly__V1__Vm **vms, size_t count);
/* Warns of each booking that will start on the machine, or on any machine of the slice if that is
 * not 0, although it is cordoned. */
void booking_warn_of_cordon(struct command *command, const char *machine, uint32_t slice);
/* If the booking is overdue, prints a line for each thing that keeps it from starting. */
void booking_put_delay(struct command *command, const Fly__V1__Vm *vm);

#endif
