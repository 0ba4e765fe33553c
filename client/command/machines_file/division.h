/*
 * division - watches the peers take up a machines file that has just been stored.
 *
 * Some rows may wait indefinitely, such as those of a peer that is down. The watch therefore also
 * ends when the machines have stopped changing.
 */
#ifndef FLY_CLIENT_COMMAND_MACHINES_FILE_DIVISION_H
#define FLY_CLIENT_COMMAND_MACHINES_FILE_DIVISION_H

#include "client/cli/command.h"
#include "fly/v1/machines_file.pb-c.h"

/* Returns an object with the number of the file's machines at each peer, sorted by name. *waiting
 * counts the rows without a machine. NULL: the cluster did not answer. */
json_t *machines_division_await(struct command *command, const Fly__V1__ApplyMachinesReply *applied,
                                size_t *waiting);

#endif
