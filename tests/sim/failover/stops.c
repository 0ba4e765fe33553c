/* stops - orderly stops, and the loss of the last node to stop or of the first one to start. */
#include "tests/sim/failover/cluster.h"

enum { HANDED_OVER_MS = 8000, STEADY_MS = 12000, FOUNDING_MS = 60000, PATIENCE_MS = 150000 };
enum { LAST_STOP_MS = 3000 }; /* without apps */

void play_rolling_stops(struct cluster *c)
{
    const int first = between(c, 0, (int)c->w.count - 1);

    for (int i = 0; i < (int)c->w.count; i++) {
        const int node = (first + i) % (int)c->w.count;
        if (!c->peers[node].member) {
            continue;
        }
        shut_down(c, node);
        wait_ms(c, HANDED_OVER_MS);
        for (const int64_t until_ms = c->w.now_ms + between(c, 1, 100) * (int64_t)SECOND;
             c->w.now_ms < until_ms; tick(c)) {
            check(&c->w, is_led(c, node), "n%d is off, and nobody serves its slice", node);
            check(&c->w, serves_retired(c), "n%d is off, and nobody serves the retired slice",
                  node);
        }
        c->tally->handovers++;
        await_protection(c);
    }
}

/* Returns how many nodes there are. */
static int shuffle(struct cluster *c, int order[static HOSTS_MAX])
{
    int count = 0;

    for (int i = 0; i < (int)c->w.count; i++) {
        if (c->peers[i].member) {
            const int place = between(c, 0, count);
            order[count++] = order[place];
            order[place] = i;
        }
    }
    return count;
}

static void check_pair(struct cluster *c)
{
    const size_t absent = (size_t)between(c, 0, COUNCIL_LEAST - 1);

    for (size_t i = 0; i < c->member_count; i++) {
        if (i != absent) {
            start_node(c, c->members[i].node.bytes[0]);
            wait_ms(c, chance(c, 500) ? 0 : between(c, 0, 50 * SECOND));
        }
    }
    wait_ms(c, STEADY_MS);
    for (const int64_t until_ms = c->w.now_ms + FOUNDING_MS; c->w.now_ms < until_ms; tick(c)) {
        for (int i = 0; i < (int)c->w.count; i++) {
            check(&c->w, !c->peers[i].member || is_led(c, i),
                  "two members run, and nobody serves the slice of n%d", i);
        }
        check(&c->w, serves_retired(c), "two members run, and nobody serves the retired slice");
    }
    c->tally->pairs++;
}

void play_full_stop(struct cluster *c)
{
    const int64_t members_ms = c->members_ms;
    const int pause_max_ms = chance(c, 300) ? 0 : chance(c, 500) ? 2 * SECOND : STEADY_MS;
    int order[HOSTS_MAX] = {0};
    const int count = shuffle(c, order);
    const int unplugged = chance(c, 300) ? between(c, 0, count - 1) : NOBODY;

    for (int i = 0; i < count; i++) {
        if (i == unplugged) {
            stop_node(c, order[i], true);
        } else {
            begin_shutdown(c, order[i]);
        }
        wait_ms(c, between(c, 0, pause_max_ms));
    }
    wait_ms(c, LAST_STOP_MS);
    for (int i = 0; i < count; i++) {
        check(&c->w, c->peers[order[i]].m.phase == OFF, "n%d waits with its shutdown", order[i]);
    }
    check(&c->w, c->members_ms == members_ms, "a stop has changed etcd's members");
    check_pair(c);
    await_protection(c);
}

/* Returns the last node. It must serve if the others have given etcd time between their stops. */
static int stop_all_as_old(struct cluster *c)
{
    const bool is_hasty = chance(c, 300);
    int order[HOSTS_MAX] = {0};
    const int count = shuffle(c, order);
    const int last = order[count - 1];

    c->may_go_home = true;
    for (int i = 0; i < count; i++) {
        c->peers[order[i]].m.is_old = true;
    }
    for (int i = 0; i < count - 1; i++) {
        shut_down(c, order[i]);
        wait_ms(c, is_hasty ? between(c, 0, 2 * SECOND) : between(c, STEADY_MS, 50 * SECOND));
    }
    if (!is_hasty) {
        check(&c->w, c->peers[last].leader == last, "n%d is the last, and does not serve", last);
        check(&c->w, serves_retired(c), "n%d is the last, and leaves the retired slice", last);
        c->tally->lone_peers++;
    }
    shut_down(c, last);
    return last;
}

static bool any_is_quorate(const struct cluster *c)
{
    for (int i = 0; i < (int)c->w.count; i++) {
        if (quorate(c, i)) {
            return true;
        }
    }
    return false;
}

void play_lost_last(struct cluster *c)
{
    const int last = stop_all_as_old(c);
    int survivor = NOBODY;

    for (int i = 0; i < (int)c->w.count; i++) {
        if (i != last && c->peers[i].member) {
            start_node(c, i);
            survivor = survivor == NOBODY || chance(c, 500) ? i : survivor;
        }
    }
    wait_ms(c, 20 * SECOND);
    if (!any_is_quorate(c)) {
        rescue_store(c, survivor);
    }
    wait_ms(c, 30 * SECOND);
    for (int i = 0; i < (int)c->w.count; i++) {
        check(&c->w, i == last || !c->peers[i].member || c->peers[i].leader == i,
              "n%d does not serve after the rescue", i);
    }
    check(&c->w, serves_retired(c), "nobody serves the retired slice after the rescue");
    start_node(c, last);
    c->peers[last].isolated = chance(c, 500);
    wait_ms(c, between(c, 2, 20) * (int64_t)SECOND);
    await_protection(c);
}

void join_spare(struct cluster *c)
{
    start_node(c, (int)c->w.count++);
}

/* The first node may only be cut off, and go on as if nothing had happened. */
void play_lost_founder(struct cluster *c)
{
    struct peer *first = &c->peers[0];

    wait_ms(c, FOUNDING_MS + between(c, -2 * SECOND, 5 * SECOND));
    if (first->m.together) {
        return;
    }
    trace(c, "== n0 is cut off, and its slice is forgotten");
    first->isolated = c->may_go_home = true;
    wait_ms(c, 10 * SECOND);
    first->forgotten = true;
    first->told_ms = INT64_MAX;
    join_spare(c);
    for (int i = 1; i < HOSTS_MAX; i++) {
        c->peers[i].told_ms = c->w.now_ms + (chance(c, 200) ? between(c, 0, 80 * SECOND) : 0);
    }
    if (chance(c, 700)) { /* at about the time when the successor searches */
        wait_ms(c, FOUNDING_MS + between(c, -8 * SECOND, 6 * SECOND));
        trace(c, "== n0 is back");
        first->isolated = false;
        first->told_ms = c->w.now_ms + between(c, 0, 20 * SECOND);
    }
    wait_ms(c, PATIENCE_MS);
    stop_node(c, 0, true);
    first->member = false;
    wait_ms(c, PATIENCE_MS);
    if (!any_is_quorate(c)) {
        bool has_copy = false;
        for (int i = 1; i < HOSTS_MAX; i++) {
            has_copy = has_copy || c->peers[i].last_seat != 0;
        }
        check(&c->w, has_copy && c->era == 1, "no store can exist, and the successor founds none");
        rescue_store(c, between(c, 1, HOSTS_MAX - 1));
    }
}
