/*
 * machine_list - the machines that the edge knows, fetched page by page.
 *
 * While machines come and go a page may begin with what the last one told: such a machine is kept
 * once, as it was told last.
 */
#ifndef FLY_CLIENT_MACHINE_LIST_H
#define FLY_CLIENT_MACHINE_LIST_H

#include "client/cli/command.h"
#include "fly/v1/edge.pb-c.h"
#include "proto/base/reservation.h"
#include "proto/base/time.h"
#include "proto/model/cordon_note.h"
#include "proto/model/placement.h"

/* Zero: empty. The pages own the machines. */
struct machine_list {
    char where[FLY_WHERE_SIZE]; /* only machines that meet these conditions are fetched */
    const char *caller_teams;   /* NULL: nothing was fetched */
    struct rpc_reply *pages;
    size_t page_count;
    const Fly__V1__Machine **machines;
    size_t count;
    size_t max;
};

/* Adds those of a region ("": all) whose names begin with `prefix`, at most `limit` (0: all). Not
 * EXIT_DONE: why not was said, and is the command's exit code. */
int machine_list_fetch(struct command *command, const char *region, const char *prefix,
                       uint32_t limit, struct machine_list *list);
#define MACHINE_WHERE_HELP                                                                         \
    "Only machines whose labels match KEY, KEY=VALUE or KEY!=VALUE, as in name!=pi-1 (repeatable)"
/* Adds the value of --where to the conditions, or calls command_usage. */
void machine_take_where(const char *value, char where[static FLY_WHERE_SIZE]);
/* "ada: bad disk", "ada" or "". Returns `out`. */
enum { MACHINE_CORDON_TEXT_SIZE = CORDON_AUTHOR_SIZE + CORDON_REASON_SIZE + 2 };
const char *machine_cordon_text(const Fly__V1__Machine *machine,
                                char out[static MACHINE_CORDON_TEXT_SIZE]);
/* By region and name. */
void machine_list_sort(const Fly__V1__Machine **machines, size_t count);
/* Free cores for stdout. A pipe gets only the whole ones, which scripts read as an integer. */
const char *machine_free_cores_text(uint64_t whole_cores, uint64_t extra_millicores,
                                    char out[static CORES_TEXT_SIZE]);
/* "2/16" and "4 GB/64 GB": free and in all. */
struct machine_room {
    char cores[32];
    char memory[2 * FLY_TIME_TEXT_SIZE];
};
struct machine_room machine_room_text(const Fly__V1__Machine *machine);
/* Says which machines are missing in what was fetched last. The exit code. */
int machine_list_end(const struct command *command, const struct machine_list *list);
void machine_list_fini(struct machine_list *list);

#endif
