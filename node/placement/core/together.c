#include "node/placement/core/together.h"

#include "proto/base/check.h"

void together_init(struct together *t, uint32_t wanted, bool partial)
{
    FLY_CHECK(wanted >= 1 && wanted <= TOGETHER_MAX);
    *t = (struct together){.wanted = wanted, .partial = partial, .step = TOGETHER_LAUNCH};
}

void together_init_cancel(struct together *t)
{
    *t = (struct together){.wanted = TOGETHER_MAX, .cancel = true, .step = TOGETHER_CANCEL};
}

static void end(struct together *t, enum launch_end how)
{
    t->step = TOGETHER_END;
    t->end = how;
}

/* Nothing will come of the keys from `made` on. */
static void settled(struct together *t)
{
    if (t->cancel || (t->partial && t->made > 0)) {
        end(t, LAUNCH_OK);
    } else if (t->made == 0) {
        end(t, LAUNCH_NOT_DONE);
    } else {
        t->step = TOGETHER_UNDO;
    }
}

static void got(struct together *t, uint32_t vms)
{
    t->made += vms;
    t->step = t->cancel ? TOGETHER_CANCEL : TOGETHER_LAUNCH;
    if (t->made >= t->wanted) {
        end(t, LAUNCH_OK);
    }
}

/* All keys of a launch have one home. A cancel would have to wait for that home too, and would then
 * give up a launch that could continue. */
static bool is_home_unavailable(const struct launch_result *result)
{
    return result->code == OWNER_REFUSED && result->status == FLY_UNAVAILABLE;
}

void together_launched(struct together *t, const struct launch_result *result)
{
    bool vm = result->code == OWNER_VM || result->code == OWNER_VM_ELSEWHERE;

    FLY_CHECK(t->step == TOGETHER_LAUNCH || t->step == TOGETHER_CANCEL);
    if (result->end == LAUNCH_OK && vm) {
        got(t, 1 + result->more);
    } else if (result->end == LAUNCH_OK || result->code == OWNER_CANCELLED) {
        settled(t);
    } else if (result->end == LAUNCH_NOT_DONE &&
               (t->made == 0 || result->room.folder_missing != 0)) {
        end(t, LAUNCH_NOT_DONE); /* what is missing is sent there, and the key goes on */
    } else if (result->end != LAUNCH_NOT_DONE || t->step == TOGETHER_CANCEL ||
               is_home_unavailable(result)) {
        end(t, LAUNCH_UNKNOWN);
    } else {
        t->step = TOGETHER_CANCEL;
    }
}

void together_undone(struct together *t, bool sure)
{
    FLY_CHECK(t->step == TOGETHER_UNDO);
    end(t, sure ? LAUNCH_NOT_DONE : LAUNCH_UNKNOWN);
}
