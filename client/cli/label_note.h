/* label_note - notices a --label that the user probably meant as --where. */
#ifndef FLY_CLIENT_CLI_LABEL_NOTE_H
#define FLY_CLIENT_CLI_LABEL_NOTE_H

#include "client/cli/command.h"

/* Prints a note if a machine has one of the VM's labels, and no condition names its key. Says
 * nothing if the edge does not answer soon. */
void label_note_say(struct command *command, const char *labels, const char *where);
/* Says that no machine has these keys of the conditions. Says nothing if `keys` is empty. */
void label_note_unknown_keys(const struct command *command, const char *keys);

#endif
