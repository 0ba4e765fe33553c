/* token_findings - doctor's check of tokens that expire soon and cannot renew themselves. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_TOKEN_FINDINGS_H
#define FLY_CLIENT_COMMAND_DOCTOR_TOKEN_FINDINGS_H

#include "client/command/doctor/doctor_report.h"

/* Checks the caller's own token, and for an admin all tokens that are in use. */
void doctor_check_tokens(struct doctor *d, int64_t now_ms);

#endif
