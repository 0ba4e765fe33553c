#include "client/deploy/deploy_conflict.h"

#include <string.h>

#include "proto/base/clock.h"

enum { PAUSE_MS = 100 };

static struct deploy_copies now;

static int refuse(struct deploy_rollout *r, uint32_t number)
{
    r->superseded = true;
    return deploy_refuse(
        r->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
        "another command created release %u in the meantime: run this command again", number);
}

int conflict_check_release(struct deploy_rollout *r, const struct release *release)
{
    const int code = deploy_copies_find(&now, r->command, r->input->name, NULL);

    return code == EXIT_DONE && release_compare(&now.latest, &r->copies.latest) > 0 &&
                   release_compare(&now.latest, release) != 0
               ? refuse(r, now.latest.number)
               : code;
}

int conflict_check_replica(struct deploy_rollout *r, const char *own, int64_t wait_ms)
{
    const int64_t until_ms = fly_clock_boot_ms() + wait_ms;
    const bool json = r->command->json;
    bool again = r->input->program.workload.n_volumes > 0 && !session_interrupted();

    while (again && !r->superseded) {
        r->command->json = false; /* a failed listing is not the result */
        const bool listed = deploy_copies_find(&now, r->command, r->input->name, NULL) == EXIT_DONE;
        r->command->json = json;
        for (size_t i = 0; i < now.count; i++) {
            const struct rollout_copy *replica = &now.copies[i];
            if (strcmp(replica->id, own) != 0 && !deploy_copies_has(&r->copies, replica->id)) {
                return refuse(r, replica->release.number);
            }
        }
        again = listed && fly_clock_boot_ms() < until_ms && session_pause(PAUSE_MS);
    }
    return r->superseded ? EXIT_TRY_AGAIN : EXIT_DONE;
}
