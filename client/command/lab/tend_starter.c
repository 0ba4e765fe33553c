/* tend_starter - forks a cleaner for each machine that tend offers, up to --jobs. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/lab/tend_parts.h"
#include "client/command/reserve/descendants.h"
#include "proto/base/clock.h"

enum { REAP_MS = 1000 };

static void reap(struct tend_slots *slots, int flags)
{
    int status = 0;

    for (pid_t pid = 0; (pid = waitpid(-1, &status, flags)) > 0;) {
        const bool has_answer = WIFEXITED(status) && WEXITSTATUS(status) < TEND_CANNOT_LEASE;
        tend_slots_ended(slots, pid,
                         has_answer ? (enum tend_attempt)WEXITSTATUS(status) : TEND_CANNOT_LEASE,
                         fly_clock_boot_ms());
    }
}

static void start_cleaners(struct tend *tend, struct tend_slots *slots,
                           const struct tend_offer *offer, int socket)
{
    struct command *command = &tend->command;
    const size_t firsts = offer->count - offer->retries;

    command->session.choices = offer->edges;
    command->session.resolved = offer->resolved;
    memcpy(command->settings.token, offer->token, sizeof offer->token);
    for (size_t i = 0; i < offer->count; i++) {
        struct tend_slot *slot =
            tend_slots_admit(slots, tend->jobs, offer->machines[i], fly_clock_boot_ms());
        if (slot == NULL) {
            continue;
        }
        atomic_bool *yields = &tend->shared->yields[slot - slots->all];
        atomic_store(yields, false);
        const pid_t pid = tend_fork(tend);
        if (pid == 0) {
            (void)close(socket);
            _exit((int)tend_cleaner_run(tend, slot->machine, yields));
        }
        if (pid < 0) {
            command_say(command, "warning: cannot start a process: %s", strerror(errno));
            (void)tend_stops(tend, REAP_MS);
            return;
        }
        tend_slots_started(slots, slot, pid, i >= firsts);
    }
    tend_slots_make_room(slots, tend->jobs, offer->machines, firsts, fly_clock_boot_ms());
    for (size_t i = 0; i < TEND_SLOTS; i++) {
        atomic_store(&tend->shared->yields[i], slots->all[i].yields);
    }
}

void tend_starter_run(struct tend *tend, int socket)
{
    static struct tend_slots slots;
    static struct tend_offer offer;

    (void)descendants_adopt(); /* reaps the guard of a cleaner that had nothing to lease */
    while (!tend_stops(tend, 0)) {
        struct pollfd fds[] = {{.fd = socket, .events = POLLIN},
                               {.fd = tend->lifeline, .events = POLLIN}};
        (void)poll(fds, 2, slots.running > 0 ? REAP_MS : -1);
        reap(&slots, WNOHANG);
        if (fds[1].revents == 0 &&
            recv(socket, &offer, sizeof offer, MSG_DONTWAIT) == (ssize_t)sizeof offer) {
            start_cleaners(tend, &slots, &offer, socket);
        }
    }
    reap(&slots, 0);
}
