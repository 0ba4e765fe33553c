/*
 * side - one more program beside those of an app: in a VM of its own, with the app's files,
 * image, volumes and variables, which goes afterwards.
 */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_SIDE_H
#define FLY_CLIENT_DEPLOY_BUILDER_SIDE_H

#include "client/workload/launch_options.h"

enum { DEPLOY_SIDE_WORDS_MAX = 300 };

struct side_vm {
    char id[VMID_TEXT_SIZE]; /* "": there is none */
    char machine[FLY_NAME_SIZE];
};

/* The steps of deploy_side, for several programs in one VM. Close the VM in every case. */
int deploy_side_open(struct command *command, const struct launch_input *like, struct side_vm *vm);
/* Returns the program's exit code. `input` and `output` are as for command_again_with. */
int deploy_side_exec(const struct command *command, const char *vm, char *const *words, int input,
                     int output);
void deploy_side_close(struct command *command, struct side_vm *vm);

/* Input and errors are this process's, and so is the output if `output` is -1. `like`: what the app
 * runs, and where; it is not changed. EXIT_DONE: it ran, and *ended is its exit code; `machine`: on
 * which. Else a failure was shown. */
int deploy_side(struct command *command, const struct launch_input *like, char *const *words,
                int output, int *ended, char machine[static FLY_NAME_SIZE]);
/* The same without volumes, and unpacks into `folder` the tar archive that the program writes. */
int deploy_side_unpack(struct command *command, const struct launch_input *like, char *const *words,
                       const char *folder, int *ended, char *machine);
/* The same in a VM whose root may change to another user (START_SCRIPT_BUILD). */
int deploy_side_build(struct command *command, const struct launch_input *like, char *const *words,
                      const char *folder, int *ended, char *machine);
/* Unpacks a tar or tar.gz archive that a build has written, with the same precautions. */
enum fly_status deploy_side_unpack_file(int archive, const char *folder, struct fly_error *error);
/* Like deploy_side, for an app that was deployed: the program finds its files, packages and
 * variables as the app's own does. */
int deploy_side_run(struct command *command, const struct launch_input *like, char *const *program,
                    size_t count, int *ended, char machine[static FLY_NAME_SIZE]);
/* `flyrpc WORD DIRECTORY` is the child process that unpacks. It calls this function, which unpacks
 * the tar archive on stdin, writes the cause of a failure to stdout, and returns the exit code. */
#define DEPLOY_SIDE_UNPACK_WORD "--internal-unpack"
int deploy_side_unpack_stdin(const char *directory);

/* Like deploy_side_unpack, but in a VM that is already running. False: it failed. */
bool deploy_side_unpack_from(const struct command *command, const char *vm, char *const *words,
                             const char *folder);

#endif
