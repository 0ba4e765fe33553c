/*
 * user - who runs an image's program: what the image calls "postgres", "1000" or "app:www" becomes
 * numbers, by its own /etc/passwd and /etc/group.
 *
 * As Docker reads it: a number need not stand in those files; the user's further groups count only
 * if no group is named; without a user it is number 0.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_USER_H
#define FLY_NODE_RUNTIME_GUEST_USER_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

enum { USER_GROUPS_MAX = 256, USER_NUMBERS = 65536 /* a VM has no more */ };

struct user {
    uid_t uid;
    gid_t gid;
    size_t group_count;
    gid_t groups[USER_GROUPS_MAX];
    char home[PATH_MAX];
    uint64_t surplus; /* capabilities, as bits, that flyinit has only to become the user */
};

#define USER_HOME "~" /* HOME, if it shall be the user's own */

/* Pure but for reading. NULL files are as empty ones. False: there is no such user or group. */
bool user_find(const char *text, FILE *passwd, FILE *group, struct user *out);
/* The same by the files of this process's root. Sets HOME where that is USER_HOME. */
bool user_take(const char *text, struct user *out);
/* Adds a supplementary group, by name or number. False: there is no such group. */
bool user_add_group(const char *text, FILE *group, struct user *user);
/* For this process and what it starts; its output becomes the user's too, since images open
 * /dev/stdout. The surplus capabilities are dropped for good. False: errno. */
bool user_become(const struct user *user);

#endif
