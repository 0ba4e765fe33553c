/* doctor_addresses - whether this computer reaches the ports at which the edges serve apps. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_ADDRESSES_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_ADDRESSES_H

#include "client/apps/app_list.h"
#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

/* A closed port is only a warning, because its owner may want to serve nothing but domains. */
void doctor_check_addresses(struct doctor *d, const Fly__V1__MembersReply *all,
                            const struct app_list *apps);

#endif
