/*
 * ssh - runs shell scripts as root on another machine, through the user's own ssh.
 *
 * One connection carries all scripts, so ssh and sudo ask for a password once. The connection ends
 * with this process. The scripts' stderr is that of this process.
 */
#ifndef FLY_CLIENT_MACHINES_SSH_H
#define FLY_CLIENT_MACHINES_SSH_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

#include "proto/base/status.h"

enum { SSH_DESTINATION_SIZE = 256, SSH_LINE_SIZE = 16384, SSH_FAILED = 255 };

struct ssh_job {
    pid_t pid; /* 0: none */
    int input;
    FILE *output;
    bool has_begun; /* the output of the login shell was skipped */
};

struct ssh {
    char destination[SSH_DESTINATION_SIZE]; /* as the user typed it */
    const char *identity;                   /* ssh's -i; NULL: none */

    /* Set by ssh_open. */
    char host[SSH_DESTINATION_SIZE]; /* after ssh's configuration */
    unsigned port;
    char server_address[64]; /* where the connection arrived */
    char arch[16];           /* dpkg's; empty: the machine has no dpkg or apt */

    char directory[32]; /* of the control socket */
    struct ssh_job master;
    bool uses_sudo;
    char password[256]; /* for sudo; empty: none is needed */
};

/* [USER@]HOST[:PORT], or an ssh:// URL. */
bool ssh_destination_ok(const char *destination);
/* The same as ssh takes it: [USER@]HOST or a URL, and a port for -p, or "". */
struct ssh_login {
    char target[SSH_DESTINATION_SIZE];
    char port[SSH_DESTINATION_SIZE];
};
void ssh_login_of(const char *destination, struct ssh_login *out);
/* Call ssh_close in every case. */
enum fly_status ssh_open(struct ssh *ssh, struct fly_error *error);
void ssh_close(struct ssh *ssh);

/* `script` is one line. `arguments` become $1 and so on; they end with NULL, and may be NULL. */
bool ssh_start(struct ssh *ssh, const char *script, const char *const *arguments,
               struct ssh_job *job);
bool ssh_write(struct ssh_job *job, const void *data, size_t size);
void ssh_end_input(struct ssh_job *job);
/* The next line without its newline. False: the output has ended. */
bool ssh_read_line(struct ssh_job *job, char line[static SSH_LINE_SIZE]);
/* Waits for the script. Returns its exit code, or SSH_FAILED. */
int ssh_finish(struct ssh_job *job);
/* All of the above. `input` may be NULL. `line` gets the first line of output, and may be NULL. */
int ssh_run(struct ssh *ssh, const char *script, const char *const *arguments, const char *input,
            char *line);

#endif
