/*
 * guard_relay - which of the client's signals the command has not had yet. Pure.
 *
 * A signal does not say to whom else it went, so three bystanders tell: the witness, which is in
 * the job's process group, the guard, which is not, and the twin, which has the command's words.
 *
 *     the sender signals          the witness   the guard   the twin   the command
 *     the client alone            -             -           -          needs it
 *     the group (a terminal)      has it        -           -          has it, if in the group
 *     each process (Jenkins)      has it        has it      any        has it
 *     by its words (pkill -f)     -             -           has it     has it
 *
 * Some senders begin with the client, as `timeout` and systemd do, so each signal waits a moment.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_GUARD_RELAY_H
#define FLY_CLIENT_COMMAND_RESERVE_GUARD_RELAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum {
    RELAY_DELAY_MS = 200,
    RELAY_ECHO_MS = 500,      /* in which the client may get a signal both alone and in the group */
    RELAY_MEMORY_MS = 300000, /* for a sender that waits for each process before the next */
    RELAY_SIGNALS = 32,
    RELAY_QUEUE_SIZE = 256,
};

enum relay_bystander { RELAY_WITNESS, RELAY_GUARD, RELAY_TWIN, RELAY_BYSTANDERS };
enum relay_reach { RELAY_CLIENT, RELAY_GROUP, RELAY_EACH };

struct relay_signal {
    int number;
    pid_t sender; /* 0: the kernel, or a process outside our namespace */
};

/* Start with `= {0}`. */
struct relay {
    struct relay_sighting {
        pid_t sender;
        int64_t seen_ms;
        int64_t until_ms;
    } seen[RELAY_BYSTANDERS][RELAY_SIGNALS];
    struct relay_entry {
        struct relay_signal signal;
        int64_t came_ms;
    } queue[RELAY_QUEUE_SIZE];
    size_t first;
    size_t count;
};

void relay_seen(struct relay *relay, enum relay_bystander by, struct relay_signal signal,
                int64_t now_ms);
/* The client has had this signal. A flood loses signals, as it does in the kernel. */
void relay_add(struct relay *relay, struct relay_signal signal, int64_t now_ms);
/* When the oldest signal has waited long enough; INT64_MAX: there is none. */
int64_t relay_due_ms(const struct relay *relay);
/* Removes the oldest signal. The bystanders must have told of all they had by its due time. */
enum relay_reach relay_take(struct relay *relay, int *number);

#endif
