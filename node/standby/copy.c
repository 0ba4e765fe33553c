#include "node/standby/copy.h"

bool copy_is_complete(const Fly__V1__StandbyCopy *copy)
{
    return copy != NULL && copy->role == ROLE_STANDBY && copy->round != NULL &&
           copy->round->cursor != NULL && copy->round->cursor->volume >= copy->n_volumes;
}

uint64_t copy_round(const Fly__V1__StandbyCopy *copy)
{
    return copy->round != NULL ? copy->round->id : 0;
}

enum copy_verdict copy_judge(const Fly__V1__StandbyCopy *copy, const Fly__V1__StandbyRound *round)
{
    if (copy->role != ROLE_STANDBY || copy->epoch > round->epoch) {
        return COPY_REFUSES;
    }
    const bool rival =
        copy->peer != round->primary && (copy->handed_over || copy->epoch == round->epoch);
    return rival || copy->origin != round->origin ? COPY_DIVERGES : COPY_ACCEPTS;
}

bool copy_continues(const Fly__V1__StandbyCopy *copy, const Fly__V1__StandbyRound *round)
{
    return copy_judge(copy, round) == COPY_ACCEPTS && round->id != 0 && round->cursor != NULL &&
           round->base_round == copy_round(copy) &&
           (!copy_is_complete(copy) || round->cursor->volume >= copy->n_volumes);
}

void copy_store(Fly__V1__StandbyCopy *copy, Fly__V1__StandbyRound *round)
{
    copy->round = round;
    copy->epoch = round->epoch;
    copy->peer = round->primary;
    copy->handed_over = false;
    copy->applying = true;
}

void copy_hand_over(Fly__V1__StandbyCopy *copy, Fly__V1__StandbyRound *round)
{
    copy->role = ROLE_STANDBY;
    copy->epoch++;
    copy->round = round;
    copy->handed_over = true;
    copy->shared = false;
}

bool copy_activate(Fly__V1__StandbyCopy *copy, uint64_t epoch, uint32_t standby)
{
    if (!copy_is_complete(copy) || copy->applying || epoch <= copy->epoch) {
        return false;
    }
    copy->shared = copy->round->last; /* the former primary may have handed over */
    copy->role = ROLE_PRIMARY;
    copy->epoch = epoch;
    copy->peer = standby;
    copy->round = NULL;
    copy->handed_over = false;
    return true;
}
