#include "client/deploy/deploy_unfinished.h"

#include <stdlib.h>
#include <string.h>

/* What the replicas of the latest release show. */
struct evidence {
    bool starting;     /* all of them are starting, and no user restarted one */
    uint32_t replaces; /* from the label of a replica that is still in its first start; 0: none */
};

static struct evidence examine(const struct deploy_rollout *r)
{
    struct evidence e = {.starting = true};

    for (size_t i = 0; i < r->copies.count && e.starting; i++) {
        const struct rollout_copy *replica = &r->copies.copies[i];
        struct rpc_reply reply = {0};
        if (replica->release.number != r->copies.latest.number) {
            continue;
        }
        const Fly__V1__Vm *vm =
            replica->state == ROLLOUT_WELL ? NULL : deploy_status(r->command, replica->id, &reply);
        e.starting =
            vm != NULL && vm->state == FLY__V1__VM_STATE__VM_STATE_CREATING && vm->turn == 1;
        const char *label =
            e.starting && vm->restarts == 0 ? strstr(vm->labels, UNFINISHED_LABEL) : NULL;
        e.replaces =
            label != NULL ? (uint32_t)strtoul(label + strlen(UNFINISHED_LABEL), NULL, 10) : 0;
        rpc_reply_fini(&reply);
    }
    return e;
}

void unfinished_skip(struct deploy_rollout *r)
{
    struct deploy_copies *copies = &r->copies;

    if (copies->missing[0] != '\0' || copies->unobserved > 0) {
        return;
    }
    const struct evidence e = examine(r);
    uint32_t number = e.replaces;
    for (size_t i = 0; i < copies->count; i++) { /* a finished rollout would have removed these */
        if (copies->copies[i].state == ROLLOUT_WELL && copies->copies[i].release.number > number) {
            number = copies->copies[i].release.number;
        }
    }
    const struct deploy_release *healthy = deploy_releases_at(&r->releases, number);
    if (!e.starting || healthy == NULL || healthy->cores == 0 || number >= copies->latest.number) {
        return;
    }
    size_t count = 0;
    for (size_t i = 0; i < copies->count; i++) {
        count += copies->copies[i].release.number == number;
    }
    r->unfinished = copies->latest.number;
    r->current = healthy;
    copies->latest_count = count > 0 ? count : 1;
    copies->cores = healthy->cores;
    copies->memory_bytes = healthy->memory_bytes;
    command_say(r->command, "release %u has not become healthy: using the settings of release %u",
                r->unfinished, number);
}

void unfinished_drop(const struct deploy_rollout *r, const struct release *release)
{
    if (r->unfinished != 0 && r->unfinished != release->number) {
        deploy_releases_drop(r->command, &r->copies, 0, r->unfinished);
    }
}
