/* doctor_network - the checks of `flyrpc doctor` for each host's private network and NAT, and the
 * client's own transport. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_NETWORK_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_NETWORK_H

#include "client/cli/machine_list.h"
#include "client/command/doctor/doctor_report.h"

void doctor_check_networks(struct doctor *d, const struct machine_list *list);
/* Says what carries this command's connection to the edge. */
void doctor_show_transport(struct doctor *d);

#endif
