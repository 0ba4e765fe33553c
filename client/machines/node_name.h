/* node_name - a name for a new node, from its host name. Pure. */
#ifndef FLY_CLIENT_MACHINES_NODE_NAME_H
#define FLY_CLIENT_MACHINES_NODE_NAME_H

#include <stdbool.h>

#include "fly/v1/admin.pb-c.h"

enum { NODE_NAME_TEXT_SIZE = 64 };

/* `all` may be NULL. */
bool node_name_is_taken(const Fly__V1__MembersReply *all, const char *name);
/* Machines often come with one host name, so a name that is taken gets a number. */
void node_name_choose(const Fly__V1__MembersReply *all, const char *hostname,
                      char out[static NODE_NAME_TEXT_SIZE]);

#endif
