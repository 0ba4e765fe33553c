/*
 * sleep - decides when an idle program stops, and when it runs again. It drives `struct life`, and
 * hides these stops and starts: the VM stays started and healthy. Pure.
 *
 *           idle              ended            a caller           healthy
 *   AWAKE ───────▶ FALLING ───────▶ ASLEEP ─────────▶ WAKING ─────────▶ AWAKE
 *                     └──── ended, and a caller waits ───▲
 *
 * Callers are held in every phase but AWAKE. A wake that fails leads to AWAKE too, where `life`
 * treats the program like any other that has crashed or is slow to start.
 *
 * Every step that this module or `life` returns must pass through sleep_follow.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_SLEEP_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_SLEEP_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/life.h"

enum {
    SLEEP_WAKE_MS = 60000, /* the limit for a waking program to become healthy */
    /* A program in use is examined for open connections this often: an eighth of the idle time,
     * within these bounds. */
    SLEEP_LOOK_MIN_MS = 100,
    SLEEP_LOOK_MAX_MS = 5000,
};

enum sleep_phase { SLEEP_AWAKE, SLEEP_FALLING, SLEEP_ASLEEP, SLEEP_WAKING };

struct sleep {
    int64_t idle_ms; /* 0: the program never sleeps */
    enum sleep_phase phase;
    bool sleeping;  /* the program has stopped, and has not become healthy again */
    bool refuses;   /* the held callers must fail; the shell clears this flag */
    int64_t due_ms; /* sleep_tick is due; -1: never */

    bool hidden;      /* the VM counts as started and healthy, whatever `life` says */
    bool arrived;     /* AWAKE: a caller came since the last tick; FALLING: one is waiting */
    bool counting;    /* AWAKE: the idle time ends at `due_ms` */
    bool stops;       /* a stop waits until the held callers have reached the program */
    int64_t grace_ms; /* of that stop */
};

/* `asleep`: the VM was sleeping under its previous keeper, so its program does not start. */
void sleep_init(struct sleep *s, int64_t idle_ms, bool asleep);
/* Call after every event with the step that the event returned. Returns the step to take. */
enum life_step sleep_follow(struct sleep *s, struct life *l, enum life_step step, int64_t now_ms);

/* The VM's disks are mounted. False: the program stays asleep and must not start. */
bool sleep_prepared(struct sleep *s, struct life *l, int64_t now_ms);
/* Replaces life_refused. A failure to create a waking program is retried like a crash. */
enum life_step sleep_refused(struct sleep *s, struct life *l, const char *words, int64_t now_ms);
/* A caller has arrived. False: nothing needs to follow. */
bool sleep_arrive(struct sleep *s, int64_t now_ms);
/* Whether the next tick depends on `in_use`. */
bool sleep_asks(const struct sleep *s);
/* `in_use`: a connection is open, or a command runs. `grace_ms`: the stop timeout. */
enum life_step sleep_tick(struct sleep *s, struct life *l, bool in_use, int64_t grace_ms,
                          int64_t now_ms);

/* These replace life_stop, life_start and life_restart. A graceful stop first completes a wake, for
 * at most `grace_ms`, so that a deploy fails no held caller. */
enum life_step sleep_stop(struct sleep *s, struct life *l, int64_t grace_ms, int64_t now_ms);
enum life_step sleep_start(struct sleep *s, struct life *l, int64_t now_ms);
enum life_step sleep_restart(struct sleep *s, struct life *l, int64_t grace_ms, int64_t now_ms);

/* `life` as others see it. */
struct life sleep_view(const struct sleep *s, const struct life *l);

#endif
