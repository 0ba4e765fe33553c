/* eras - which store this node uses, and what it keeps when it hears of a higher one. */
#include <sodium.h>

#include "node/cluster/managed_etcd/era_file.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/managed_etcd/superseded.h"
#include "proto/base/log.h"

enum { SCAN_MS = 5000 };

static void set_store(struct seating *s, struct council_store store)
{
    const struct council_rise rise = council_rise_of(store);

    s->store = store;
    etcd_set_term_floor(s->etcd, council_store_term_floor(store));
    etcd_set_skip(s->etcd, council_skip(store));
    etcd_set_later_skip(s->etcd, rise.from_term, rise.skip);
}

void eras_open(struct seating *s)
{
    set_store(s, era_file_read(member_folder(s->member), &s->is_proven));
}

static void write_store(const struct seating *s)
{
    struct fly_error error;

    if (era_file_write(member_folder(s->member), s->store, s->is_proven, &error) != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", error.text));
    }
}

uint16_t eras_draw_mark(void)
{
    return (uint16_t)(1 + randombytes_uniform(COUNCIL_RAISED - 1));
}

/* Gossip has one mark for each node, so a seat of the same era must end before that mark changes.
 */
static enum fly_status keep_data(struct seating *s, struct council_store next,
                                 struct fly_error *error)
{
    const enum fly_status status = member_supersede(s->member, error);

    return status == FLY_OK && council_era(member_seat(s->member)) == next.era
               ? member_retire(s->member, error)
               : status;
}

static void forget_members(struct seating *s)
{
    s->listed_ms = INT64_MIN;
    s->member_count = 0;
    if (s->asks == SEATING_LISTS || s->asks == SEATING_CHANGES) {
        etcd_drop(s->etcd, s);
        s->asks = SEATING_IDLE;
    }
}

static struct council_user as_user(const struct seating *s)
{
    return (struct council_user){
        .store = s->store, .is_proven = s->is_proven, .has_heard = s->has_heard};
}

enum fly_status eras_enter(struct seating *s, struct council_store next, struct fly_error *error)
{
    const struct council_store before = s->store;

    if (council_rank(next) <= council_rank(before)) {
        return FLY_OK;
    }
    const bool is_other = before.era != 0 && !council_is_same(before, next);
    const bool rises = !is_other && before.mark != 0;
    /* A later era that ends a dispute is an admin's choice. */
    const enum host_successor rival = before.era == next.era || s->was_disputed
                                          ? HOST_RIVAL_THAT_SERVED
                                          : HOST_RIVAL_OF_LATER_ERA;
    const bool has_other_data =
        council_era(member_last_seat(s->member)) < next.era || (is_other && before.era == next.era);
    /* A rescue that has asked this node has chosen the newest copy. */
    const bool was_asked = council_was_asked(&s->asked, next, host_now().boot_ms);
    if (has_other_data && !was_asked && !rises && keep_data(s, next, error) != FLY_OK) {
        (void)member_stop(s->member); /* nobody must write to its store any more */
        return error->status;
    }
    set_store(s, next);
    /* Unproven for even a moment, it would seem to be in dispute with its former partners. */
    s->is_proven =
        (s->is_proven && !is_other) ||
        (next.mark != 0 && council_is_same(seats_stores(s->config.directory).proven, next));
    write_store(s);
    s->scan_ms = 0;
    if (is_other) {
        s->asked = (struct council_asked){.next = 0};
        s->served_ms = 0;
        s->was_disputed = false;
        forget_members(s);
        s->config.read_again(s->config.user, was_asked ? HOST_RESCUED : rival);
        etcd_move_on(s->etcd);
    } else if (rises) { /* the slices take terms and numbers above the rival's */
        fly_log_info("council.rises", F_U64("era", next.era), F_U64("mark", next.mark));
        s->config.read_again(s->config.user, HOST_RESCUED);
    }
    return FLY_OK;
}

void eras_begin(struct seating *s, uint32_t seat, uint16_t mark)
{
    struct fly_error error;

    council_note_asked(&s->asked, mark, host_now().boot_ms);
    (void)eras_enter(s, (struct council_store){.era = council_era(seat), .mark = mark}, &error);
}

static bool has_heard(const struct seating *s, int64_t now_ms)
{
    const struct directory *d = s->config.directory;
    size_t unheard = 0;
    bool has_witness = false;

    for (uint32_t i = 0; i < seen_count(s->config.seen); i++) {
        const struct seen_slice *slice = seen_at(s->config.seen, i);
        unheard += !slice->forgotten && directory_host(d, slice->tag) == NULL;
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct council_store its = {.era = m->meta.store_era, .mark = m->meta.store_mark};
        /* A rival's peer does not know whether this node's partners call its store proven. */
        has_witness |=
            !m->self && seats_count(m) && directory_serves(m) && !council_is_rival(its, s->store);
    }
    return s->config.knows_members(s->config.user) &&
           council_has_heard(unheard, has_witness, now_ms - s->began_ms);
}

static void prove(struct seating *s, const struct council_stores *all, int64_t now_ms)
{
    const struct council_user own = as_user(s);
    struct host *host = *s->config.host;

    if (s->served_ms == 0 && s->has_heard && host != NULL && host_ready_owner(host) != NULL) {
        s->served_ms = now_ms;
    }
    if (!s->is_proven &&
        council_is_proven(all, &own, s->served_ms != 0 ? now_ms - s->served_ms : 0)) {
        s->is_proven = true;
        write_store(s);
    }
}

void eras_turn(struct seating *s, int64_t now_ms)
{
    const struct council_stores all = seats_stores(s->config.directory);
    struct fly_error error;

    s->has_heard = s->has_heard || has_heard(s, now_ms);
    if (s->store.era == all.highest.era) {
        s->was_disputed = s->config.directory->store_disputed;
    }
    prove(s, &all, now_ms);
    const struct council_user own = as_user(s);
    if (now_ms >= s->enter_ms && eras_enter(s, council_next_store(&all, &own), &error) != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", error.text));
        s->enter_ms = now_ms + SEATING_UNFIT_MS;
    }
    if ((s->store.era > 1 || s->keeps_superseded || s->scan_ms == 0) && now_ms >= s->scan_ms) {
        s->scan_ms = now_ms + SCAN_MS;
        s->keeps_superseded = superseded_exists(s->config.state);
    }
}

/* A seat that the last list lacks was removed if it is below a listed one. Its member may still
 * answer, from a restored copy in which it is the only one. */
static bool was_removed(const struct seating *s, const struct gossip_member *m)
{
    bool has_later = false;

    for (size_t i = 0; i < s->member_count; i++) {
        if (s->members[i].seat == m->meta.seat) {
            return false;
        }
        has_later |= s->members[i].seat > m->meta.seat;
    }
    return has_later && !m->self;
}

bool eras_may_use(const struct seating *s, const struct gossip_member *m)
{
    const struct council_store remaining = seats_store(s->config.directory);

    return council_may_use(s->store.era, m->meta.seat, s->has_heard) &&
           council_rank(remaining) <= council_rank(s->store) &&
           !council_is_rival(remaining, s->store) && seats_sits_in(m, s->store) &&
           !was_removed(s, m);
}
