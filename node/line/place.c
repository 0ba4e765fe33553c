/* place - one request at the acting node, and the answer that describes it. */
#include <stdlib.h>
#include <string.h>

#include "node/cluster/core/catalog/places.h"
#include "node/line/acting_parts.h"
#include "proto/base/check.h"

bool place_take_parts(struct place *p, const struct read_demand *read)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < read->part_count; i++) {
        struct line_demand *part = i == 0 ? &p->core.demand : &p->more[i - 1];
        if (memcmp((const uint8_t *)part, (const uint8_t *)&read->parts[i], sizeof *part) != 0) {
            memcpy(part, &read->parts[i], sizeof *part);
            p->core.layout = 0;
            has_changed = true;
        }
    }
    return has_changed;
}

struct place *place_create(const struct front_request *in, const struct line_ticket *ticket,
                           const struct read_demand *read)
{
    struct place *p = calloc(1, sizeof *p + read->packed_size);

    FLY_CHECK(p != NULL);
    p->core.ticket = *ticket;
    p->core.urgent = read->urgent;
    p->core.nested = read->nested;
    p->core.senior_ms = (int64_t)(ticket->arrived_us / 1000);
    p->core.more_count = read->part_count - 1;
    if (p->core.more_count > 0) {
        p->core.more = p->more = calloc(p->core.more_count, sizeof *p->more);
        FLY_CHECK(p->more != NULL);
    }
    (void)place_take_parts(p, read);
    (void)fly_copy_string(p->core.subject, sizeof p->core.subject, in->user->subject);
    p->short_since_ms = LINE_NEVER;
    p->packed_size = read->packed_size;
    memcpy(p->packed, read->packed, read->packed_size);
    return p;
}

void place_destroy(struct place *p)
{
    if (p != NULL) {
        free(p->core.wanted);
        free(p->more);
        free(p);
    }
}

void place_size_sets(struct place *p, const struct line_view *view)
{
    const size_t words = line_place_sets(&p->core) * line_set_words(view->count);

    if (p->words != words) {
        p->core.wanted = reallocarray(p->core.wanted, words, sizeof *p->core.wanted);
        FLY_CHECK(p->core.wanted != NULL);
        p->core.layout = 0;
        p->words = words;
    }
}

char *answer_name(const struct acting *a, size_t machine)
{
    return (char *)(uintptr_t)catalog_place_name(a->front->config.catalog, (uint32_t)machine);
}

const uint8_t *acting_key(const struct acting *a)
{
    _Static_assert((int)SEAL_KEY_SIZE == (int)LINE_KEY_SIZE, "every node has this key");
    return a->front->config.keys->env_key;
}

void answer_begin(struct acting_answer *out)
{
    fly__v1__node_wait_reply__init(&out->pb);
    fly__v1__wait_reply__init(&out->reply);
    out->pb.reply = &out->reply;
    out->pb.plans = out->plan_pointers;
    out->reply.ticket = out->ticket;
    out->reply.candidates = out->candidates;
    out->reply.machines = out->machines;
}

void answer_describe(const struct acting *a, const struct front_request *in,
                     const struct line_place *p, struct acting_answer *out)
{
    Fly__V1__WaitReply *reply = &out->reply;

    line_ticket_format(&p->ticket, acting_key(a), p->subject, out->ticket);
    reply->turn = p->turn;
    reply->fixed_end = p->turn && p->fixed_end;
    reply->at_quota = line_lacks_quota(p);
    reply->expected_start_ms = p->start_ms;
    reply->no_start = (Fly__V1__NoStart)(p->turn ? NO_START_UNKNOWN : p->no_start);
    reply->position = line_position(&a->line, p);
    reply->arrived_at_ms = (int64_t)(p->ticket.arrived_us / 1000);
    for (uint32_t i = 0; p->turn && i < p->candidate_count; i++) {
        out->candidates[reply->n_candidates++] = answer_name(a, p->candidates[i]);
    }
    if (p->turn || (in->user->scopes & TOKEN_SCOPE_READ) == 0) {
        return;
    }
    reply->machine_count = p->wanted_count;
    for (size_t i = line_next_wanted(p, 0);
         i != SIZE_MAX && reply->n_machines < LINE_MACHINES_SHOWN; i = line_next_wanted(p, i + 1)) {
        out->machines[reply->n_machines++] = answer_name(a, i);
    }
}
