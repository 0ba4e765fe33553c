/*
 * tend_parts - what the processes of `flyrpc machines tend` share.
 *
 *     tend (asks for work) ─┬─ checker ── check commands
 *                           ├─ idler ── commands of --idle
 *                           └─ starter ── cleaner (one for each cleaning) ── guard ── command
 *
 * Each process blocks only on its own job, so no slow check or call delays a renewal. A guard must
 * be forked before the first connection starts threads, and so the starter never connects. All stop
 * when the lifeline closes, which the kernel does if tend is killed.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_TEND_PARTS_H
#define FLY_CLIENT_COMMAND_LAB_TEND_PARTS_H

#include <stdatomic.h>

#include "client/cli/command.h"
#include "client/command/lab/probes.h"
#include "fly/v1/tending.pb-c.h"

enum { TEND_OFFER_MAX = 256 };

/* In memory that all processes share. */
struct tend_shared {
    _Atomic uint32_t failing_checks; /* these two: as in fly.v1.Tender */
    _Atomic uint32_t unrunnable_checks;
    atomic_bool is_busy; /* the last round had no free machine, so only cleaners run the check */
    atomic_bool yields[TEND_SLOTS]; /* as in tend_slot */
};

struct tend {
    uint64_t id;
    struct tend_shared *shared;
    struct command command;
    struct probe_method check; /* zero: no machine is checked */
    const char *clean;         /* NULL: no machine is cleaned */
    const char *clean_share;   /* may be NULL */
    const char *idle;          /* NULL: no reservation is shortened */
    uint32_t grace_s;
    char where[FLY_WHERE_SIZE];
    int64_t every_ms;
    uint32_t lease_s;
    size_t jobs;
    bool json;
    int lifeline; /* in a child: readable once tend stops */
};

/* From tend to the starter. A cleaner begins with the edge and the token that have just worked. */
struct tend_offer {
    struct choices edges;
    bool resolved;
    char token[SETTINGS_TOKEN_SIZE];
    size_t count;
    size_t retries; /* at the end of `machines` */
    char machines[TEND_OFFER_MAX][FLY_NAME_SIZE];
};

/* The lives of the children. The first two wait for one message on their sockets. */
void tend_idler_run(struct tend *tend, int socket);
void tend_checker_run(struct tend *tend, int socket);
void tend_starter_run(struct tend *tend, int socket);
enum tend_attempt tend_cleaner_run(struct tend *tend, const char *machine,
                                   const atomic_bool *yields);

/* How this tend describes itself in a call for work. The result borrows from `tend`. */
Fly__V1__Tender tend_describe(struct tend *tend);
/* An edge that is cut off would list no machine to check. It refuses this call, and the session
 * then moves on. The first process reports an outage. */
bool tend_find_edge(struct tend *tend);
/* Like fork. The child gets a session of its own, so that only tend hears the terminal. */
pid_t tend_fork(struct tend *tend);
/* Returns whether the lifeline closes within this time. */
bool tend_stops(const struct tend *tend, int64_t within_ms);
/* Waits for a byte on the socket, and then runs a round every `every_ms` until tend stops. */
void tend_repeat(struct tend *tend, int socket, void (*run_round)(void *user), void *user);
/* One line on stdout. `machine` and `detail` may be empty. */
void tend_log(const struct tend *tend, const char *event, const char *machine, const char *detail);
/* Writes the end of a failed check's output to stderr, as no event has it. */
void tend_log_check(const struct tend *tend, const struct probe *probe);

#endif
