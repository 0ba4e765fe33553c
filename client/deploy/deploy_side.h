/*
 * deploy_side - one more program beside those of an app: in a VM of its own, with the app's files,
 * image, volumes and variables, which goes afterwards.
 */
#ifndef FLY_CLIENT_DEPLOY_SIDE_H
#define FLY_CLIENT_DEPLOY_SIDE_H

#include "client/workload/launch_options.h"

enum { DEPLOY_SIDE_WORDS_MAX = 300 };

/* Input and errors are this process's, and so is the output if `output` is -1. `like`: what the app
 * runs, and where; it is not changed. EXIT_DONE: it ran, and *ended is its exit code; `machine`: on
 * which. Else a failure was shown. */
int deploy_side(struct command *command, const struct launch_input *like, char *const *words,
                int output, int *ended, char machine[static FLY_NAME_SIZE]);
/* The same without volumes, and unpacks into `folder` the tar archive that the program writes. */
int deploy_side_unpack(struct command *command, const struct launch_input *like, char *const *words,
                       const char *folder, int *ended, char *machine);
/* The same of an app that was deployed: the program finds its files, packages and variables as the
 * app's own does. */
int deploy_side_run(struct command *command, const struct launch_input *like, char *const *program,
                    size_t count, int *ended, char machine[static FLY_NAME_SIZE]);
/* Like deploy_side_unpack, but in a VM that is already running. False: it failed. */
bool deploy_side_unpack_from(const struct command *command, const char *vm, char *const *words,
                             const char *folder);

#endif
