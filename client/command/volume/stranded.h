/*
 * stranded - tells users about the snapshots that stayed on a volume's former hosts.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_STRANDED_H
#define FLY_CLIENT_COMMAND_VOLUME_STRANDED_H

#include "client/cli/command.h"
#include "fly/v1/edge.pb-c.h"
#include "fly/v1/standby.pb-c.h"

/* Says where the listed snapshots are, and how to use them. */
void stranded_say(const struct command *command, const Fly__V1__ListStandbysReply *list);
/* The same for one volume. Returns the time of the newest one; 0: none is known. */
int64_t stranded_look(struct command *command, const char *owner, const char *volume);
/* Before `volume restore`. False, with a message: the latest snapshot is on another host. */
bool stranded_allow_restore(struct command *command, const Fly__V1__HostVolume *volume,
                            uint32_t number);

#endif
