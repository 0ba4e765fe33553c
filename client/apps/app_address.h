/*
 * app_address - which of an app's addresses works from this machine, and the lines that show them.
 */
#ifndef FLY_CLIENT_APPS_APP_ADDRESS_H
#define FLY_CLIENT_APPS_APP_ADDRESS_H

#include "client/apps/app_list.h"

/* Where a client on this machine finds the app, by name if it can. "": nowhere. */
void app_address(struct command *command, const Fly__V1__AppStatus *status,
                 char out[static APP_ADDRESS_SIZE]);
/* The same for the app of which `vm` is a replica with a port. "": it is none, or the app cannot be
 * read. */
void app_address_of_vm(struct command *command, const Fly__V1__Vm *vm,
                       char out[static APP_ADDRESS_SIZE]);
/* Whether the address may become NAME.local in a moment. */
bool app_address_waits(const struct command *command, const Fly__V1__AppStatus *status);
/* Why the app has no address, to follow "none: ". */
const char *app_address_lack(const Fly__V1__AppStatus *status);
/* Prints the app's published ports, and its addresses other than `shown`. */
void app_put_addresses(const struct command *command, const Fly__V1__AppStatus *status,
                       const char *shown);
/* Prints the edge's warnings about them on stderr. */
void app_say_address_warnings(const struct command *command, const Fly__V1__AppStatus *status);

#endif
