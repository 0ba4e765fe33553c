/* private_clone - a worker's copy of a repository for which its user has stored a credential. */
#ifndef FLY_CLIENT_DEPLOY_SOURCE_PRIVATE_CLONE_H
#define FLY_CLIENT_DEPLOY_SOURCE_PRIVATE_CLONE_H

#include <stdbool.h>
#include <stddef.h>

/* Creates `to`/code and fills commit[max], or ends the command. False: no stored credential
 * applies, so a VM must clone the repository. */
bool private_clone(const char *url, const char *branch, const char *to, char *commit, size_t max);
/* Ends the command after a failed clone, and names the command that may help. */
_Noreturn void private_clone_refuse(const char *url);

#endif
