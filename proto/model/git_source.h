/*
 * git_source - the git URLs and branches that a cluster accepts from its users. Pure.
 */
#ifndef FLY_MODEL_GIT_SOURCE_H
#define FLY_MODEL_GIT_SOURCE_H

#include <stdbool.h>

/* The value of AppFollow.failure after a revocation. It lasts longer than the revocation's note. */
#define GIT_FOLLOW_REVOKED "the token that began following was revoked"

/* An https URL without credentials, spaces or control characters, of at most 1,000 bytes. */
bool git_url_is_public(const char *url);
/* Such a URL, or the SSH address of a repository, which needs a stored deploy key. */
bool git_url_is_allowed(const char *url);
/* A name of at most 255 bytes that git reads neither as an option nor as a pattern. */
bool git_branch_ok(const char *branch);

enum { GIT_COMMIT_SIZE = 65 };
/* The full SHA-1 or SHA-256 hash of a commit, as git prints it. */
bool git_commit_ok(const char *hash);

#endif
