/* server_care - steps that need a running server. A failure only prints a warning. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_SERVER_CARE_H
#define FLY_CLIENT_COMMAND_DATABASE_SERVER_CARE_H

#include "client/command/database/database.h"

/* Gives the server a self-signed certificate, because some drivers demand TLS unless their URL says
 * otherwise. Safe to repeat. */
void server_care_offer_tls(const struct database *d);
/* After a change of the image: rebuilds the indexes if the collation versions have changed. */
void server_care_repair_collations(const struct deploy_target *database,
                                   const struct database_kind *kind, bool is_running);

#endif
