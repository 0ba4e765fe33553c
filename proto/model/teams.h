/*
 * teams - the teams of a user or a machine. A machine with teams serves only their members.
 *
 * A list is sorted, and has commas between its names: "fw,ml". Logs, events and catalogs carry a
 * machine's teams at the front of its labels, as in "@fw,@ml,gpu=a100". Neither a label nor a
 * condition can begin with that sign, and whoever has the labels cannot lack the teams. Pure.
 */
#ifndef FLY_PROTO_MODEL_TEAMS_H
#define FLY_PROTO_MODEL_TEAMS_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/model/placement.h"

enum { TEAMS_MAX = 32, TEAM_SIGN = '@' };

/* Instead of a user's list: every machine admits the request. */
#define TEAMS_ALL "*"

#define TEAM_NAME_FORM "1 to 63 of a-z, 0-9 and -, beginning with a letter or a digit"

bool team_name_ok(const char *name);
/* Reads names as people write them, in any case, and separated by spaces, commas or semicolons.
 * False: one is no name, or they are too many, and `out` is empty. */
bool teams_parse(const char *text, char out[static FLY_TEAMS_SIZE]);
/* Whether teams_parse would write this list. */
bool teams_ok(const char *list);
bool teams_have(const char *list, const char *team);
/* `more` may be a list too. False: the list is full, and has not changed. */
bool teams_add(char list[static FLY_TEAMS_SIZE], const char *more);

static inline bool labels_have_teams(const char *labels)
{
    return labels != NULL && labels[0] == TEAM_SIGN;
}

/* False: some of the labels are left out, for want of room. The teams always fit. */
bool labels_with_teams(const char *teams, const char *labels,
                       char out[static FLY_MACHINE_LABELS_SIZE]);
const char *labels_without_teams(const char *labels);
/* Returns `out`. */
char *teams_of_labels(const char *labels, char out[static FLY_TEAMS_SIZE]);

/* Whether a machine with these labels serves a user of these teams. NULL stands for none. */
bool teams_admit(const char *labels, const char *user_teams);

#endif
