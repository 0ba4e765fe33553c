/* server_care - steps that need a running server. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_SERVER_CARE_H
#define FLY_CLIENT_COMMAND_DATABASE_SERVER_CARE_H

#include "client/command/database/database.h"

/* Gives the server a self-signed certificate, because some drivers demand TLS unless their URL says
 * otherwise. Safe to repeat. A failure only prints a warning. */
void server_care_offer_tls(const struct database *d);
/* After a change of the image: rebuilds the indexes if the collation versions have changed.
 * The exit code; a failure was shown. Without a running server, it only warns. */
int server_care_repair_collations(const struct deploy_target *database,
                                  const struct database_kind *kind, bool is_running);

#endif
