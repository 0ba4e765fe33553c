/*
 * file_doubt - tells whether absent peers may have a later machines file than those that answer.
 *
 * A command must ask before it gives a peer up, because the remaining copy then counts as current.
 */
#ifndef FLY_CLIENT_COMMAND_MACHINES_FILE_FILE_DOUBT_H
#define FLY_CLIENT_COMMAND_MACHINES_FILE_FILE_DOUBT_H

#include "client/cli/command.h"

struct file_doubt {
    bool exists;
    uint64_t version;       /* the latest that the answering peers have; 0: none is known */
    enum fly_status status; /* of the question; unless FLY_OK, its failure is the doubt's cause */
};

struct file_doubt file_doubt_find(struct command *command, int64_t timeout_ms);
/* Takes at most half of the command's --timeout, so that the change itself has the rest. */
struct file_doubt file_doubt_find_first(struct command *command);
/* Says nothing without a doubt. `lost` names the node or the slice. */
void file_doubt_warn(struct command *command, struct file_doubt doubt, const char *lost);

#endif
