#include "node/slice/unproved.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

struct unproved {
    struct owner_answer answer; /* first */
    struct fly_list link;
    uint64_t mark;
    struct vm others[];
};

/* An earmark means nothing before it is committed, and where there is no room another slice is
 * asked.
 */
bool unproved_is(const struct owner_answer *answer)
{
    return !answer->logged && answer->code != OWNER_REFUSED && answer->code != OWNER_UNKNOWN &&
           answer->code != OWNER_EARMARKED && answer->code != OWNER_ELSEWHERE &&
           answer->code != OWNER_BUSY;
}

void unproved_hold(struct fly_list *held, const struct owner_answer *answer, uint64_t mark)
{
    const size_t others = answer->more * sizeof *answer->others;
    struct unproved *u = malloc(sizeof *u + others);

    FLY_CHECK(u != NULL);
    u->answer = *answer;
    u->mark = mark;
    if (others > 0) {
        memcpy(u->others, answer->others, others);
        u->answer.others = u->others;
    }
    fly_list_append(held, &u->link);
}

struct owner_answer *unproved_next(struct fly_list *held, uint64_t mark)
{
    struct unproved *u = FLY_CONTAINER(held->next, struct unproved, link);

    if (fly_list_empty(held) || u->mark > mark) {
        return NULL;
    }
    fly_list_drop(&u->link);
    return &u->answer;
}

struct owner_answer *unproved_give_up(struct fly_list *held)
{
    struct owner_answer *answer = unproved_next(held, UINT64_MAX);

    if (answer != NULL) {
        *answer = (struct owner_answer){
            .cookie = answer->cookie, .kind = answer->kind, .code = OWNER_UNKNOWN};
    }
    return answer;
}
