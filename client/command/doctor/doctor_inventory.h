/* doctor_inventory - findings about machines files, and about machines that several slices have. */
#ifndef FLY_CLIENT_DOCTOR_INVENTORY_H
#define FLY_CLIENT_DOCTOR_INVENTORY_H

#include "client/cli/machine_list.h"
#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

/* Reports the member's first note if it is about the inventory, and returns whether it is. */
bool doctor_report_inventory_note(struct doctor *d, const Fly__V1__Member *m);
/* Sorts the list by name. */
void doctor_check_copies(struct doctor *d, struct machine_list *list);
/* Reports rows without a peer or a machine, and machines that lack or exceed their rows. */
void doctor_check_rows(struct doctor *d);

#endif
