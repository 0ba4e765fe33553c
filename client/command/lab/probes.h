/* probes - checks many machines at once, each by a TCP connection or by a command. Shell. */
#ifndef FLY_CLIENT_COMMAND_LAB_PROBES_H
#define FLY_CLIENT_COMMAND_LAB_PROBES_H

#include "client/command/lab/tend_rules.h"
#include "fly/v1/common.pb-c.h"

struct probe_method {
    unsigned port;       /* 0: `command` decides */
    const char *command; /* for sh, with a held command's variables */
    int64_t timeout_ms;
    size_t jobs; /* commands at once */
};

struct probe {
    Fly__V1__Vm vm; /* its machine and variables; the texts are borrowed */
    enum tend_result result;
    int exit_code;              /* of a command that has exited in time; otherwise -1 */
    char note[FLY_NOTE_SIZE];   /* for every user: why it has failed, or could not be checked */
    char output[FLY_NOTE_SIZE]; /* only for tend's log: the same with the end of the output */
};

static inline bool probe_method_given(const struct probe_method *method)
{
    return method->port != 0 || method->command != NULL;
}

/* Asks `goes_on` at least five times a second. If that returns false, the remaining machines stay
 * unchecked, and so does a machine for whose connection this computer lacks a resource. */
void probes_run(const struct probe_method *method, struct probe *probes, size_t count,
                bool (*goes_on)(void *user), void *user);
/* "exit code 3" or "signal 9", from the status of waitpid. */
enum { PROBE_STATUS_SIZE = 32 };
const char *probe_status_text(int status, char out[static PROBE_STATUS_SIZE]);

#endif
