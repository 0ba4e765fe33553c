/* secret_files - keeps the files that are known to hold secrets out of a context. */
#ifndef FLY_CLIENT_SOURCE_FILES_SECRET_FILES_H
#define FLY_CLIENT_SOURCE_FILES_SECRET_FILES_H

#include "client/source/files/context.h"

enum secret_file {
    SECRET_FILE_NONE,
    SECRET_FILE_ENV,       /* a .env file that git ignores */
    SECRET_FILE_GIT_LOGIN, /* the configuration of a repository */
    SECRET_FILE_NPM_TOKEN,
};

/* Adds such files to `context->withheld`, except those that a line "!PATH" of `choices` names.
 * With `lends_npmrc`, the top-level .npmrc stays, for a build that removes it afterwards.
 *
 * Returns an object, which the caller frees. It has the secret_file of each added path that
 * `choices` does not exclude anyway. */
json_t *secret_files_withhold(struct context *context, const struct ignore *choices,
                              bool lends_npmrc);

/* The untracked files that git ignores, as keys that end with a slash for a directory. Untracked
 * .env files count even without a .gitignore. NULL: git did not answer, or may not run there. */
json_t *secret_files_list_git_ignored(const struct context *context);

#endif
