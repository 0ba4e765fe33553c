/* confirm - asks a person at a terminal before a destructive step. Scripts are never asked. */
#ifndef FLY_CLIENT_CLI_CONFIRM_H
#define FLY_CLIENT_CLI_CONFIRM_H

#include "client/cli/command.h"

#define CONFIRM_OPTION(key)                                                                        \
    {                                                                                              \
        "yes", key, NULL, 0, "Do not ask for confirmation on a terminal", 0                        \
    }

/* Whether a person may have typed the command at a terminal. */
bool command_is_typed(void);
/* Whether command_confirm would ask: command_is_typed, and there is no --json. */
bool command_asks(const struct command *command);
/* Asks the question if command_asks. False: the user has declined, and was told that nothing has
 * changed. */
__attribute__((format(printf, 2, 3))) bool command_confirm(struct command *command,
                                                           const char *format, ...);
/* The same for a step that the trash can undo. If the command may as well be a script's, as under
 * `ssh -t`, the question says that it continues after some seconds without an answer. */
__attribute__((format(printf, 2, 3))) bool command_confirm_recoverable(struct command *command,
                                                                       const char *format, ...);
/* Either of the two, with the further answer "all", which confirms and sets `all`. */
__attribute__((format(printf, 4, 5))) bool command_confirm_or_all(struct command *command,
                                                                  bool recoverable, bool *all,
                                                                  const char *format, ...);

#endif
