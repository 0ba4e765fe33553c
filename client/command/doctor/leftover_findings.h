/*
 * An interrupted command leaves data in a volume while its app looks healthy. These checks name
 * such data, and the command that finishes the work.
 */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_LEFTOVER_FINDINGS_H
#define FLY_CLIENT_COMMAND_DOCTOR_LEFTOVER_FINDINGS_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/edge.pb-c.h"

void doctor_check_leftovers(struct doctor *d, const Fly__V1__VolumesReply *all);

#endif
