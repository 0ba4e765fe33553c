#include "node/platform/standby/core/copy.h"

#include <string.h>

#include "proto/base/fnv.h"

bool copy_is_complete(const Fly__V1__StandbyCopy *copy)
{
    return copy != NULL && copy->role == ROLE_STANDBY && copy->round != NULL &&
           copy->round->cursor != NULL && copy->round->cursor->volume >= copy->n_volumes;
}

size_t copy_whole_volumes(const Fly__V1__StandbyCopy *copy)
{
    if (copy == NULL || copy->role != ROLE_STANDBY || copy->round == NULL) {
        return 0;
    }
    return copy_is_complete(copy) || copy->whole > copy->n_volumes ? copy->n_volumes : copy->whole;
}

uint64_t copy_roster(char *const *volumes, size_t count)
{
    uint64_t hash = FLY_FNV64_BASIS;

    for (size_t i = 0; i < count; i++) {
        hash = fly_fnv64(hash, volumes[i], strlen(volumes[i]) + 1);
    }
    return hash | 1;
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
           (round->roster == 0 || round->roster == copy_roster(copy->volumes, copy->n_volumes)) &&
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

static size_t index_of(const Fly__V1__StandbyCopy *copy, const char *volume)
{
    size_t at = 0;

    while (at < copy->n_volumes && strcmp(copy->volumes[at], volume) != 0) {
        at++;
    }
    return at;
}

size_t copy_narrow(Fly__V1__StandbyCopy *copy, char **volumes, size_t count)
{
    Fly__V1__StandbyCursor *cursor = copy->round != NULL ? copy->round->cursor : NULL;
    const size_t whole = copy_whole_volumes(copy);
    size_t kept = 0;
    size_t still_whole = 0;

    for (; cursor != NULL && kept < count; kept++) {
        const size_t at = index_of(copy, volumes[kept]);
        if (at >= cursor->volume || at == copy->n_volumes) {
            break;
        }
        still_whole += at < whole && still_whole == kept;
    }
    const bool resumes = cursor != NULL && kept < count && cursor->offset > 0 &&
                         cursor->volume < copy->n_volumes &&
                         index_of(copy, volumes[kept]) == cursor->volume;
    copy->whole = (uint32_t)still_whole;
    if (kept + resumes == 0) {
        copy->round = NULL;
        return 0;
    }
    cursor->volume = (uint32_t)kept;
    cursor->offset = resumes ? cursor->offset : 0;
    copy->volumes = volumes;
    copy->n_volumes = kept + resumes;
    return copy->n_volumes;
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
    copy->whole = 0;
    copy->handed_over = false;
    return true;
}
