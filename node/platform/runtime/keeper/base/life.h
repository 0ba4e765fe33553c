/*
 * life - the states of a VM between the keeper's start and its end: when it is run, asked to stop,
 * killed, run again, given up. Pure: no clock, no process, no heap.
 *
 *              ready                       stop               ended
 *   CREATING ─────────▶ STARTED ───────────────▶ STOPPING ─────────▶ STOPPED
 *       ▲                  │ ended by itself                            ▲
 *       └── after a pause ─┴── restart says no: exit code 0 ────────────┘, else FAILED
 *
 * Each call tells what happened and returns what must be done now. Times are milliseconds of a
 * clock that never goes back.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_LIFE_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_LIFE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LIFE_REASON_SIZE = 320,
    LIFE_PAUSE_MIN_MS = 1000, /* before the first restart; each further one waits twice as long */
    LIFE_PAUSE_MAX_MS = 60000,
    LIFE_EXIT_NOT_RUN = 127,
    LIFE_GOOD_MS = 600000,        /* who ran so long begins with the shortest pause again */
    LIFE_SERVICE_GOOD_MS = 10000, /* the same for a Compose service, as under Docker */
};

enum life_policy { LIFE_NEVER, LIFE_ON_FAILURE, LIFE_ALWAYS };
enum life_state { LIFE_CREATING, LIFE_STARTED, LIFE_STOPPING, LIFE_STOPPED, LIFE_FAILED };
enum life_step {
    LIFE_WAIT,  /* nothing to do */
    LIFE_RUN,   /* make its processes; then life_running or life_refused */
    LIFE_DRAIN, /* let requests finish; then life_drained */
    LIFE_TERM,  /* ask them to end; then life_ended */
    LIFE_KILL,
};

/* Of a Compose service that runs and has not passed its health check yet. */
enum life_trial { LIFE_UNTRIED, LIFE_CHECKING, LIFE_OVERDUE };

/* How the program ended last. */
struct life_end {
    bool known; /* false: it never did */
    int signal; /* 0: by itself, with `code` */
    int code;
    bool evicted;        /* the host was short of memory, and killed it */
    bool over_memory;    /* it exceeded its own memory limit */
    bool refused;        /* the host could not start it */
    bool over_processes; /* it failed after it had reached its limit of processes */
};

/* A limit that the VM has met. Of two, the state reports the later value. */
enum life_limit { LIMIT_NONE, LIMIT_PROCESSES, LIMIT_DISK, LIMIT_READ_ONLY, LIMIT_MEMORY };

struct life {
    enum life_policy restart;
    uint32_t max_restarts; /* of LIFE_ON_FAILURE; 0: any number. The caller sets it, and `trial` */
    enum life_trial trial;
    bool service; /* of Compose. The caller sets it */
    bool asked;   /* its health is looked at */
    enum life_state state;
    bool healthy;
    uint32_t restarts; /* without being told to */
    bool resumed;      /* an earlier keeper had the VM in this turn, or this one has restarted it */
    bool
        remounts; /* the next start is the keeper's own, for a read-only disk. The caller sets it */
    struct life_end end;
    enum life_limit limit;         /* that `reason` describes */
    char reason[LIFE_REASON_SIZE]; /* for people; "": nothing to say */

    bool alive;       /* processes are there, or being made */
    bool again;       /* when they have ended, new ones are wanted */
    bool failing;     /* stopping because of its health check: it restarts as after a crash */
    bool draining;    /* stopping, and the stop signal was not sent yet */
    int64_t grace_ms; /* of that stop */
    int64_t since_ms; /* when they began */
    int64_t pause_ms; /* before the next restart */
    int64_t wait_ms;  /* of the pause that it is in; 0: in none */
    int64_t due_ms;   /* life_tick is due; -1: never */
};

enum life_step life_init(struct life *l, enum life_policy restart, bool asked);
/* They run. */
enum life_step life_running(struct life *l, int64_t now_ms);
/* The answer to a question about its health; `words` (borrowed): why it is not well. */
void life_health(struct life *l, bool well, const char *words);
/* The program keeps failing its health check. Unless the policy is LIFE_NEVER, it is stopped
 * gracefully and restarted after a pause. */
enum life_step life_unhealthy(struct life *l, int64_t grace_ms, int64_t now_ms);
/* No processes could be made: it is not tried again. */
enum life_step life_refused(struct life *l, const char *words);
/* The same, but if the VM has run before, the cause may pass, and its restart policy applies. */
enum life_step life_refused_for_now(struct life *l, const char *words, int64_t now_ms);
/* `words` (borrowed, or NULL): a better reason than the number. */
enum life_step life_ended(struct life *l, struct life_end end, const char *words, int64_t now_ms);
/* No request is in flight any more. */
enum life_step life_drained(struct life *l, int64_t now_ms);
enum life_step life_tick(struct life *l, int64_t now_ms);

/* What people want. A grace of 0 kills at once. Any other grace limits the drain, and then the wait
 * after the stop signal. A repeated stop sends no second signal. */
enum life_step life_stop(struct life *l, int64_t grace_ms, int64_t now_ms);
enum life_step life_start(struct life *l);
enum life_step life_restart(struct life *l, int64_t grace_ms, int64_t now_ms);

/* "creating", "started" and so on. */
const char *life_state_name(enum life_state state);

#endif
