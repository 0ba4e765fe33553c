/* acting_launches - the acting node's answer to an edge that is about to launch. */
#include "node/cluster/core/catalog/places.h"
#include "node/line/acting_parts.h"
#include "node/placement/front_line.h"

static void describe_plan(const struct acting *a, const struct line_place *p,
                          struct acting_answer *out)
{
    char **names = out->planned;
    const uint32_t *machine = p->assignment->machines;

    for (uint32_t i = 0; i <= p->more_count; i++) {
        Fly__V1__PartPlan *plan = out->plan_pointers[out->pb.n_plans++] = &out->plans[i];
        fly__v1__part_plan__init(plan);
        plan->machines = names;
        for (uint32_t k = 0; k < line_part(p, i)->count; k++) {
            *names++ = answer_name(a, *machine++);
        }
        for (uint32_t k = 0; k < p->assignment->spare_counts[i]; k++) {
            *names++ = answer_name(a, p->assignment->spares[i][k]);
        }
        plan->n_machines = (size_t)(names - plan->machines);
    }
}

static void describe_lack(const struct acting *a, const struct line_place *p,
                          struct acting_answer *out)
{
    out->pb.never_fits = !p->can_ever_fit && view_is_complete(a->front, &p->demand);
    out->pb.lacking_part =
        out->pb.never_fits ? line_impossible_part(&a->view.core, p) : p->lacking_part;
    out->pb.never_matches = out->pb.never_fits && out->pb.lacking_part != 0 &&
                            !line_part_matches(&a->view.core, p, out->pb.lacking_part - 1);
}

/* An edge that chooses the machines of a booking leaves the awaited ones out by itself. */
static void judge_booking(struct acting *a, const struct read_demand *read, bool chooses,
                          int64_t starts_ms, int64_t now_ms, struct acting_answer *out)
{
    const struct catalog *c = a->front->config.catalog;
    const struct line_demand *d = &read->parts[0];
    uint32_t passed = 0;

    for (uint32_t i = 0; a->line.count > 0 && !read->urgent && !chooses && i < d->candidate_count;
         i++) {
        struct catalog_machine m;
        const uint32_t slice = catalog_machine_lookup(c, d->candidates[i], &m);
        if (slice != 0) {
            acting_follow(a);
            passed += line_passed_by_booking(&a->line, &a->view.core,
                                             catalog_place_of(c, slice, m.name), starts_ms, now_ms);
        }
    }
    answer_begin(out);
    out->ticket[0] = '\0';
    out->reply.turn = passed == 0;
    out->reply.position = 1 + passed;
    out->pb.unsettled = now_ms < a->line.quiet_until_ms;
    out->pb.awaits_waiters = line_awaits_waiters(&a->line, now_ms);
}

/* A waiter counts even if a booking is in its way, because the booking's owner can cancel that
 * after the hand-over. */
static void judge_take(struct acting *a, const struct read_demand *read, struct line_now now,
                       struct acting_answer *out)
{
    const struct catalog *c = a->front->config.catalog;
    const struct line_demand *d = &read->parts[0];
    struct catalog_machine m;

    judge_booking(a, read, false, now.wall_ms, now.boot_ms, out);
    out->reply.fixed_end = !out->reply.turn;
    out->reply.turn = true;
    const uint32_t slice = d->candidate_count > 0 && !read->urgent
                               ? catalog_machine_lookup(c, d->candidates[0], &m)
                               : 0;
    for (const struct line_place *p = line_next(&a->line, NULL); slice != 0 && p != NULL;
         p = line_next(&a->line, p)) {
        out->reply.fixed_end |=
            line_awaits_machines(p) && line_set_has(p->wanted, catalog_place_of(c, slice, m.name));
    }
}

void acting_find_awaited(struct acting *a, const Fly__V1__AwaitedRequest *q, int64_t now_ms,
                         int64_t *until_ms)
{
    const struct catalog *c = a->front->config.catalog;

    if (a->line.count > 0) {
        acting_follow(a);
    }
    for (size_t i = 0; i < q->n_machines; i++) {
        struct catalog_machine m;
        const uint32_t slice =
            a->line.count > 0 ? catalog_machine_lookup(c, q->machines[i], &m) : 0;
        until_ms[i] = slice != 0 ? line_awaited_until(&a->line, &a->view.core,
                                                      catalog_place_of(c, slice, m.name), now_ms)
                                 : 0;
    }
}

/* A ticket that has ended, or is for another demand, proves nothing. The launch is still answered,
 * because its key may have a VM. */
bool acting_judge(struct acting *a, const struct front_request *in, struct acting_answer *out)
{
    const Fly__V1__WaitRequest *q = in->message;
    const Fly__V1__Demand *demand = q->demand;
    const struct line_now now = {in->now.boot_ms, front_wall_ms(a->front, in->now)};
    struct read_demand read;
    struct line_ticket ticket;
    struct line_assignment plan;

    if (!demand_read(a->front, in, demand, &read)) {
        return false;
    }
    if (demand->launch->starts_at_ms != 0) {
        judge_booking(a, &read,
                      demand->launch->n_candidates != 1 || demand->count > 1 ||
                          demand->n_more_parts > 0,
                      demand->launch->starts_at_ms, now.boot_ms, out);
        return true;
    }
    /* A hand-over passes every waiter, but must then end when its predecessor would. */
    if (demand->launch->take) {
        judge_take(a, &read, now, out);
        return true;
    }
    const bool has_ticket =
        line_ticket_parse(demand->launch->ticket, acting_key(a), in->user->subject, &ticket) &&
        ticket.demand == read.digest &&
        (line_find(&a->line, ticket.place) != NULL || line_honours(&a->line, &ticket, now));
    if (!has_ticket) {
        ticket = acting_arrive(a, &read, now);
    }
    struct place *p = place_create(in, &ticket, &read);

    if (a->line.count > 0) {
        allowance_measure(&p->allowance, a->front, &read);
    }
    p->core.may_take_hosts = !front_line_applies(demand);
    p->core.assignment = read.part_count > 1 ? &plan : NULL;
    answer_begin(out);
    out->pb.unsettled = acting_look(a, p, !has_ticket && !demand->launch->newcomer, now.boot_ms);
    out->pb.awaits_waiters = line_awaits_waiters(&a->line, now.boot_ms);
    /* An outdated plan would reserve the first parts in vain, and use up the key. */
    if (p->core.assignment != NULL &&
        !view_catch_up(&a->refresh, a->front, now.boot_ms - q->wait_ms, now.boot_ms)) {
        out->pb.unsettled = true;
    }
    if (p->core.turn && !out->pb.unsettled && a->line.count > 0) {
        line_note_launch(&a->line, &a->view.core, &p->core, now.boot_ms);
    }
    answer_describe(a, in, &p->core, out);
    if (!has_ticket && p->core.ticket.place == ticket.place) {
        out->reply.arrived_at_ms = 0; /* it has not waited */
    }
    if (p->core.lacking_part != 0) {
        describe_lack(a, &p->core, out);
    } else if (p->core.turn && p->core.assignment != NULL) {
        describe_plan(a, &p->core, out);
    }
    place_destroy(p);
    return true;
}
