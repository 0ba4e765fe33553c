/*
 * vm_word - commands whose argument names a VM or an app.
 */
#ifndef FLY_CLIENT_CLI_VM_WORD_H
#define FLY_CLIENT_CLI_VM_WORD_H

#include "client/cli/vm_group.h"

/* The VM that a word of the command line means, by id, beginning of an id or name, as an edge takes
 * it. A name means the caller's own VM first, then the caller's reservation on the machine of that
 * name, and then another user's VM, first one of which the caller is a guest. Ends the process when
 * the word means none, or several. */
const char *command_vm_word(struct command *command, int index, char out[static VMID_TEXT_SIZE]);
/* The same, but if no living VM fits, the word may mean a reservation that has ended. */
const char *command_vm_word_or_ended(struct command *command, int index,
                                     char out[static VMID_TEXT_SIZE]);
/* Like command_vm_word, but a name also covers several reservations of the caller, or else the
 * caller's bookings. Unless the use is to show them, a name that also begins another VM's id means
 * several VMs, and the caller's own VM comes first even if it has ended. As a command's only word,
 * the name of an ended VM counts only if it would otherwise mean another VM. */
void command_vm_group(struct command *command, int index, enum vm_group_use use,
                      struct vm_group *out);
/* Whether that word is, or may be, the name of a VM or the beginning of its id. */
bool command_word_may_be_vm(struct command *command, int index);
/* Whether a living reservation has this name, or is on a machine of this name. */
bool command_word_is_reservation(struct command *command, const char *word);
/* Whether that word is the full id of a VM, and therefore not a name. */
bool command_word_is_id(struct command *command, int index);

/* A whole subcommand about the VM that is its word. */
struct command_about {
    const char *name;
    const char *doc;
    Fly__V1__VmWant want; /* NONE: only asks how it is */
    /* Shows the VM, and says the exit code; NULL: command_show_vm. */
    int (*show)(struct command *command, const Fly__V1__Vm *vm);
    /* For the copies of an app, of which `command` has the ids; NULL: it takes one VM. */
    int (*copies)(struct command *command);
};
int command_about_vm(int argc, char **argv, const struct command_about *about);

/* If the first argument may name an app, rewords the failure to find it, with a suggestion. */
void command_explain_no_app(struct command *command, struct failure *failure);
/* Shows the failure of a call about a VM. `doubtful`: as of command_call. */
int command_fail_vm(struct command *command, struct failure *failure, bool doubtful);

#endif
