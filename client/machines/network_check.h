/*
 * network_check - chooses a new machine's address, and checks that this computer reaches the
 * machine, and that the machine and each node reach each other.
 */
#ifndef FLY_CLIENT_MACHINES_NETWORK_CHECK_H
#define FLY_CLIENT_MACHINES_NETWORK_CHECK_H

#include "client/machines/roster.h"
#include "client/machines/target.h"

/* Adds to the target's findings. `all` NULL: the machine founds a cluster. `given` is an address or
 * a host name that the user chose, or NULL. An error means that the check could not be made. */
enum fly_status network_check(struct target *target, const Fly__V1__MembersReply *all,
                              const char *given, char address[static PORT_PROBE_ADDRESS_SIZE],
                              struct fly_error *error);

#endif
