/* say - a command's typed lines of progress (client/lib/output/notice.h), without secrets. */
#ifndef FLY_CLIENT_CLI_SAY_H
#define FLY_CLIENT_CLI_SAY_H

#include "client/cli/command.h"
#include "client/lib/output/action.h"
#include "client/lib/output/notice.h"

/* The format gives the notice its text. */
__attribute__((format(printf, 3, 4))) void command_notice(const struct command *command,
                                                          struct progress_notice notice,
                                                          const char *format, ...);

/* Work begins. `name` is its subject, or NULL. */
#define command_step(command, step_code, name, ...)                                                \
    command_notice(command,                                                                        \
                   (struct progress_notice){                                                       \
                       .level = NOTICE_LEVEL(STEP), .code = (step_code), .subject = (name)},       \
                   __VA_ARGS__)
/* Like command_say, for what the user should also see after a success. */
#define command_note(command, ...)                                                                 \
    command_notice(command, (struct progress_notice){.level = NOTICE_LEVEL(NOTE)}, __VA_ARGS__)

#endif
