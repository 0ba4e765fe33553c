/*
 * copy - the states of a host's copy of a group of volumes (fly.v1.StandbyCopy). Pure.
 *
 *            hand over                    another host became the primary
 *   PRIMARY ───────────▶ STANDBY    PRIMARY ─────────────────────────────▶ OLD
 *           ◀───────────
 *             activate
 *
 * The caller stores a changed copy before it acts on the change.
 */
#ifndef FLY_NODE_STANDBY_CORE_COPY_H
#define FLY_NODE_STANDBY_CORE_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/standby_nodes.pb-c.h"
#include "node/platform/standby/core/entry.h"

#define ROLE_PRIMARY FLY__V1__STANDBY_ROLE__STANDBY_ROLE_PRIMARY
#define ROLE_STANDBY FLY__V1__STANDBY_ROLE__STANDBY_ROLE_STANDBY
#define ROLE_OLD FLY__V1__STANDBY_ROLE__STANDBY_ROLE_OLD
#define STANDBY_VERB(name) FLY__V1__STANDBY_VERB__STANDBY_VERB_##name

enum { STANDBY_PIECE_BYTES = 61440 }; /* of a file, in one message */

#define STANDBY_NO_LEASE INT64_MAX

/* Whether the copy is a standby that shows all volumes at one moment. NULL is allowed. */
bool copy_is_complete(const Fly__V1__StandbyCopy *copy);
/* How many of a standby's first volumes it could be promoted with; 0: it cannot be. */
size_t copy_whole_volumes(const Fly__V1__StandbyCopy *copy);
/* For StandbyRound.roster. Never 0. */
uint64_t copy_roster(char *const *volumes, size_t count);
/* The id of the round that a standby has; 0: none. */
uint64_t copy_round(const Fly__V1__StandbyCopy *copy);

enum copy_verdict {
    COPY_ACCEPTS,
    COPY_REFUSES,
    COPY_DIVERGES, /* it has data that the offering primary never had, and must be set aside */
};

/* Whether the primary that `round` names may overwrite the copy. */
enum copy_verdict copy_judge(const Fly__V1__StandbyCopy *copy, const Fly__V1__StandbyRound *round);
/* Whether the round continues the copy. */
bool copy_continues(const Fly__V1__StandbyCopy *copy, const Fly__V1__StandbyRound *round);
/* The round's file is durable. The copy borrows `round`. */
void copy_store(Fly__V1__StandbyCopy *copy, Fly__V1__StandbyRound *round);
/* Reduces a standby to the first of the group's new `volumes`, as far as its images and its cursor
 * still apply to them. Returns how many those are. The copy borrows `volumes`, unless that is 0. */
size_t copy_narrow(Fly__V1__StandbyCopy *copy, char **volumes, size_t count);
/* The point of no return of a move: `peer` has applied `round`, and nothing was written since. */
void copy_hand_over(Fly__V1__StandbyCopy *copy, Fly__V1__StandbyRound *round);
/* Makes a complete standby the primary of `epoch`. False: it cannot become that. */
bool copy_activate(Fly__V1__StandbyCopy *copy, uint64_t epoch, uint32_t standby);

#endif
