/*
 * launch_options - what a command line says of a launch: for `launch` itself, and for the commands
 * that only tell where it would go.
 */
#ifndef FLY_CLIENT_WORKLOAD_LAUNCH_OPTIONS_H
#define FLY_CLIENT_WORKLOAD_LAUNCH_OPTIONS_H

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/lib/input/keytext.h"
#include "client/lib/launching.h"
#include "client/workload/program.h"
#include "client/workload/vm_size.h"
#include "proto/model/devices.h"

struct launch_input {
    char region[COMMAND_REGIONS_SIZE];
    const char *memory; /* as the person wrote it, for the command to run again */
    uint64_t memory_bytes;
    bool like_mb; /* --vm-memory without a unit, and as large as that */
    uint32_t cores;
    struct reservation reserved; /* see vm_size.h */
    const char *name;            /* NULL, or name_text */
    char name_text[FLY_NAME_SIZE];
    const char *arch;
    enum vm_packing packing;
    char labels[FLY_LABELS_SIZE];
    char not_with[FLY_LABELS_SIZE];
    char where[FLY_WHERE_SIZE];
    struct launching_candidates candidates;
    uint32_t count;
    bool partial;
    bool key_given;
    struct keytext key;
    struct program program;
    bool wait;
    int64_t wait_for_room_ms;
    bool whole_machine;
    char devices[DEVICE_COUNTS_SIZE]; /* "gpu=2,fpga=1" */
    bool reserves;                    /* the command is `flyrpc reserve` */
    uint32_t lease_s;                 /* not 0: it holds the VMs for a local command */
    uint64_t holder;
    uint32_t keep_s; /* a held VM stays for so long if its command fails */
    bool urgent;
    bool take;                       /* it accepts the offer of its machine */
    int64_t starts_ms;               /* wall; not 0: it is a booking */
    int64_t ends_ms;                 /* wall; 0: none was given */
    const struct launch_input *more; /* the parts behind --and */
    size_t more_count;
};

/* Ends with {0}. */
const struct argp_option *launch_options(void);
/* Those of these names, ungrouped, for a command that has few of them. */
void launch_options_take(const char *const *names, size_t count, struct argp_option *out);
/* `user`: a struct launch_input whose program is initialised. May call command_usage. */
void launch_take(int key, const char *value, void *user);
/* Calls command_usage when region, memory or cores are missing, or contradict --whole-machine.
 * Devices need no size, and then get the smallest. */
void launch_check(struct launch_input *input);
/* What it comes to, without a key and further parts. `workload`: program_pack's. Borrows all of it.
 */
struct launching_spec launch_spec(const struct launch_input *input, const struct command *command,
                                  struct fly_bytes workload);
/* Its memory is a number without a unit that may have been meant in MB. */
bool launch_like_mb(const struct launch_input *input);
/* Takes an argument as the value of --candidates, or calls command_usage. */
void launch_take_machine(struct launch_input *input, const char *word);

#endif
