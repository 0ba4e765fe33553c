/*
 * guests - the users who may log in to a reserved machine beside its holder.
 *
 * A list has commas between its names, in the order of their arrival: "cy,ben". Pure.
 */
#ifndef FLY_PROTO_MODEL_GUESTS_H
#define FLY_PROTO_MODEL_GUESTS_H

#include "proto/model/placement.h"

enum { GUESTS_MAX = 8 };

bool guests_have(const char *list, const char *user);
/* False: the list is full, and has not changed. */
bool guests_add(char list[static FLY_GUESTS_SIZE], const char *user);
void guests_remove(char list[static FLY_GUESTS_SIZE], const char *user);

static inline bool vm_access_given(const struct vm_access *access)
{
    return access->guests[0] != '\0' || access->offered_to[0] != '\0' || access->continues != 0;
}

/* Whether a user can ask for this change. */
bool access_request_ok(enum access_change change, const char *user);
/* Whether a log could have made it. */
bool vm_access_ok(const struct vm_access *access);

#endif
