/* release - makes the keepers of stopped VMs unmount a volume. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "proto/base/check.h"

struct release_round {
    struct agent *agent;
    bool ends; /* false: it only looks for a running VM */
    struct fly_error *error;
};

/* The release of another volume of the same VM may have ended the keeper a moment ago. */
static bool means_ended(int number)
{
    return number == ECONNREFUSED || number == ENOENT || number == EPIPE || number == ECONNRESET;
}

/* A stopped VM's keeper has its volumes mounted. It ends, and the next start begins another. */
static bool see_release(void *user, const struct volume_holder *holder)
{
    static const char end[] = "{\"do\":\"end\"}\n";
    const struct release_round *round = user;
    struct agent *a = round->agent;

    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        if (l->id != holder->vm || !l->found.held) {
            continue;
        }
        if (l->found.state != VM_STOPPED && l->found.state != VM_FAILED) {
            (void)fly_error_set(round->error, FLY_FAILED_PRECONDITION,
                                "in use by running VM %s: stop the VM first", holder->name);
        } else if (round->ends) {
            const int fd = local_dial(a, l->id);
            if ((fd < 0 || send(fd, end, sizeof end - 1, MSG_NOSIGNAL) <= 0) &&
                !means_ended(errno)) {
                (void)fly_error_set(round->error, FLY_FAILED_PRECONDITION,
                                    "attached to VM %s, which is not responding: try again",
                                    holder->name);
            }
            if (fd >= 0) {
                (void)close(fd);
            }
        }
    }
    return round->error->status == FLY_OK;
}

enum fly_status volume_release(struct agent *a, const char *owner, const char *name,
                               struct fly_error *error)
{
    struct release_round round = {.agent = a, .error = error};

    error->status = FLY_OK;
    volume_each_user(a, owner, name, see_release, &round);
    if (error->status == FLY_OK) {
        round.ends = true;
        volume_each_user(a, owner, name, see_release, &round);
    }
    return error->status;
}

struct census {
    struct agent *agent;
    bool leavers;
    struct volume_keepers keepers;
};

static bool see_keeper(void *user, const struct volume_holder *holder)
{
    struct census *census = user;
    const struct agent *a = census->agent;

    for (const struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        if (l->id != holder->vm || !l->found.held) {
            continue;
        }
        const bool idle = l->found.state == VM_STOPPED || l->found.state == VM_FAILED;
        census->keepers.leaving += census->leavers;
        census->keepers.idle += !census->leavers && idle;
        census->keepers.running += !census->leavers && !idle;
    }
    return true;
}

struct volume_keepers volume_count_keepers(struct agent *a, const char *owner, const char *name)
{
    struct census census = {.agent = a};

    volume_each_user(a, owner, name, see_keeper, &census);
    census.leavers = true;
    volume_each_leaver(a, owner, name, see_keeper, &census);
    return census.keepers;
}
