/*
 * clone - fetches the files of one commit without their repository, in a VM or on this computer.
 *
 * Each function creates `to`/code in the existing directory `to`, and writes the commit's
 * description (git_head.h) into `head`. If git fails, it has said why.
 */
#ifndef FLY_CLIENT_DEPLOY_SOURCE_CLONE_H
#define FLY_CLIENT_DEPLOY_SOURCE_CLONE_H

#include "client/cli/command.h"
#include "client/source/files/git_head.h"

enum clone_outcome {
    CLONE_DONE,
    CLONE_DENIED,        /* the server wants a credential, or another one */
    CLONE_NO_REPOSITORY, /* some servers also answer so for a private one */
    CLONE_NO_COMMIT,
    CLONE_NO_BRANCH,
    CLONE_FAILED,
};

enum clone_access {
    CLONE_ANONYMOUSLY,
    CLONE_AS_USER,    /* with the user's credentials and SSH keys */
    CLONE_WITH_LOGIN, /* with the login in the URL, which no credential helper learns */
};

/* Uses only https, and no credential. Ends the process if the VM cannot run. */
enum clone_outcome clone_in_vm(struct command *command, const struct git_wanted *wanted,
                               const char *to, char head[static GIT_HEAD_SIZE]);
/* Reads no local repository. A failed clone can be repeated in the same directory. */
enum clone_outcome clone_here(const struct git_wanted *wanted, enum clone_access access,
                              const char *to, char head[static GIT_HEAD_SIZE]);

#endif
