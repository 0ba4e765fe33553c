/*
 * standby_parts - what the files of the agent's standbys share.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_STANDBY_PARTS_H
#define FLY_NODE_RUNTIME_AGENT_STANDBY_PARTS_H

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/standby/layout.h"

struct id_set {
    uint64_t *ids;
    size_t count;
};

struct standbys {
    struct id_set permitted; /* groups */
    struct id_set waiting;   /* VMs */
    struct fly_list runs;    /* of flyvolume */
    struct fly_list checkers;
    struct fly_list confirmations;
    struct fly_list memory_rounds;
    bool swept; /* of what an earlier agent left */
};

/* Creates the state on first use. */
struct standbys *standbys_of(struct agent *a);
void standbys_tell(struct agent *a, uint64_t ticket, const Fly__V1__StandbyAnswer *answer);
bool permits_include(const struct standbys *s, uint64_t group);
void permits_set(struct agent *a, uint64_t group, bool open);
/* Lets the VMs that wait try again. */
void permits_wake(struct agent *a);
/* Whether the volume has an image where VMs look for it. */
bool standbys_have_image(const struct agent *a, const char *owner, const char *volume);

/* --- standby_idle.c: rounds in which nothing was written --- */

/* CHECK. `packed` is the order. */
void idle_rounds_check(struct agent *a, uint64_t group, struct fly_bytes packed, uint64_t ticket);
/* CONFIRM, in the group's directory `dir`. Returns whether the copy has that round. */
bool idle_rounds_confirm(struct standbys *s, int dir, const Fly__V1__StandbyRound *round);
/* The copy, as it is stored, also shows that moment. */
void idle_rounds_advance(struct standbys *s, int dir, const Fly__V1__StandbyCopy *copy,
                         int64_t time_ms);
/* Gives a standby's round the latest time that the primary has confirmed. */
void idle_rounds_observe(struct standbys *s, int dir, Fly__V1__StandbyCopy *copy);
void idle_rounds_end_checker(struct standbys *s, uint64_t group);
void idle_rounds_close(struct standbys *s);

/* --- standby_streams.c --- */

/* Sets `relayed` and `stream`, after `tracked`. */
void standby_streams_observe(struct standbys *s, int dir, Fly__V1__StandbyCopy *copy);
/* Answers with the primary's stream, or ends the stream `ended_id` unless that is 0. `dir` may be
 * -1. It waits for no sync, and any thread may call it. */
void standby_streams_answer(struct agent *a, int dir, uint64_t group, uint64_t ended_id,
                            uint64_t ticket);

/* --- standby_pieces.c: the bytes of rounds and hashes. Those that return false set errno. --- */

/* `answer->data` has room for a piece. */
bool pieces_read(struct standbys *s, int dir, const Fly__V1__StandbyOrder *order,
                 Fly__V1__StandbyAnswer *answer);
bool pieces_write(const struct agent *a, int dir, const Fly__V1__StandbyOrder *order);
/* Takes over the file in memory to which flyvolume has written a round. */
void pieces_keep(struct standbys *s, uint64_t group, uint64_t round, int fd);
/* Frees the group's round in memory. `group` 0: of all groups. */
void pieces_forget(struct standbys *s, uint64_t group);

#endif
