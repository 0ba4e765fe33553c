/*
 * front_teams - who belongs to which team (proto/model/teams.h).
 *
 * The memberships are notes in the book that all nodes have (node/auth/core/memberships.h). Without
 * the book, nobody has a team.
 */
#ifndef FLY_NODE_ADMIN_FRONT_TEAMS_H
#define FLY_NODE_ADMIN_FRONT_TEAMS_H

#include "node/server/handler.h"
#include "proto/model/teams.h"

/* A removed user has none. Returns `out`. */
char *front_teams_of(const struct front *f, const char *user, char out[static FLY_TEAMS_SIZE]);
/* The teams that judge the caller's launch: those of the VM's owner, or TEAMS_ALL if an admin names
 * the machines. */
void front_teams_of_launch(const struct front *f, const struct gate_peer *caller,
                           const Fly__V1__LaunchRequest *q, char out[static FLY_TEAMS_SIZE]);

front_handler front_teams;
front_handler front_change_team;

#endif
