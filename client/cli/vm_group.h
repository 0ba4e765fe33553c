/*
 * vm_group - the VMs that one word of a command means, if a name may cover several
 * (client/lib/name_group.h). vm_word.h resolves the word.
 */
#ifndef FLY_CLIENT_CLI_VM_GROUP_H
#define FLY_CLIENT_CLI_VM_GROUP_H

#include "client/cli/command.h"
#include "client/lib/name_group.h"

enum vm_group_use {
    VM_GROUP_SHOW,    /* any other word is read as by command_vm_word_or_ended */
    VM_GROUP_CHANGE,  /* any other word is read strictly, as the next one does */
    VM_GROUP_RELEASE, /* it means bookings only if no script can have meant anything else */
};

/* Start with {0}. */
struct vm_group {
    struct name_group named;          /* empty: the word means one VM, which is … */
    char id[VMID_TEXT_SIZE];          /* … this one, or begins so */
    char passed_over[VMID_TEXT_SIZE]; /* the living VM of the name, if the caller's has ended */
};

/* At least 1. */
size_t vm_group_count(const struct vm_group *group);
const char *vm_group_id(const struct vm_group *group, size_t index);
void vm_group_fini(struct vm_group *group);

/* For vm_word.c: what else the word could mean. */
struct vm_group_rivals {
    bool has_namesake; /* another user's VM has the name */
    bool begins_id;    /* of a living VM */
};
/* Fills `group->named`, and returns whether the name covers anything. Ends the process if that is
 * not known, or if this use must not take its bookings. */
bool vm_group_take(struct command *command, const char *name, enum vm_group_use use,
                   struct vm_group_rivals rivals, struct vm_group *group);

/* Whether the bookings' name may also mean a reservation that has ended. A script that is late
 * finds its reservation gone, and must not cancel or change tomorrow's. */
bool vm_group_may_have_ended(struct command *command, const struct name_group *bookings);

/* The bookings that a word means for a command that takes nothing else: the caller's own of that
 * name, missed ones too, or the one with that id. Ends the process if there is none. */
void vm_group_of_bookings(struct command *command, const char *word, struct vm_group *group);
/* Prints the bookings for people on stderr. */
void vm_group_list(const struct command *command, const struct name_group *group);

#endif
