/*
 * memberships - who belongs to which team, as notes of the token book.
 *
 * Each pair of a user and a team has its own note, so a change of one pair undoes no change of
 * another, whichever edges make them. The note stays when the user leaves, so that neither a node
 * that was away nor a restore brings the membership back. Pure.
 */
#ifndef FLY_NODE_AUTH_CORE_MEMBERSHIPS_H
#define FLY_NODE_AUTH_CORE_MEMBERSHIPS_H

#include "node/auth/core/token_book.h"
#include "proto/model/teams.h"

struct membership {
    char user[FLY_NAME_SIZE];
    char team[FLY_NAME_SIZE];
    bool has_left;
};

/* The note that replaces what the book knows of the pair, even if that came from a clock that was
 * ahead. */
struct token_note membership_note(const struct token_book *book, const char *user, const char *team,
                                  bool has_left, const char *by, int64_t wall_ms);
/* Reads a note of one of the two kinds about teams. False: it makes no sense. */
bool membership_read(const struct token_note *note, struct membership *out);
/* Whether a change of that time was for an earlier user of the name, who was removed. Such a note
 * can come from an edge that was cut off, or from a backup, and gives no team. */
bool membership_is_of_former_user(const struct token_book *book, const char *user, int64_t set_ms);
/* Whether the user has ever joined or left the team. */
bool membership_is_known(const struct token_book *book, const char *user, const char *team);
/* The teams that the notes give the user, who may have been removed since. Returns `out`. */
char *memberships_of(const struct token_book *book, const char *user,
                     char out[static FLY_TEAMS_SIZE]);

#endif
