/*
 * destroy_policy - the values of the cluster setting that says who may destroy an allocation.
 * Admins always may, and a VM that runs a program always needs its owner or an admin.
 */
#ifndef FLY_PROTO_MODEL_DESTROY_POLICY_H
#define FLY_PROTO_MODEL_DESTROY_POLICY_H

#include <stdbool.h>
#include <string.h>

#define DESTROY_POLICY_EVERYONE "everyone" /* who has the scope destroy */
#define DESTROY_POLICY_OWNER "owner"       /* the default */

static inline bool destroy_policy_valid(const char *text)
{
    return strcmp(text, DESTROY_POLICY_EVERYONE) == 0 || strcmp(text, DESTROY_POLICY_OWNER) == 0;
}

#endif
