#include "proto/base/rooms_search.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/rooms_parts.h"

/* The priorities are random, so the tree of a million machines has about 60 levels at most. */
enum { DEPTH_MAX = 256, INSIDE = 1 << LOW | 1 << HIGH };

struct view {
    char filter[ROOMS_FILTER_SIZE];
    unsigned order;
    uint64_t since; /* older summaries belong to another filter */
    uint64_t used;
    bool is_sparse; /* the paths to its exceptions were marked at `since` */
    bool has_base;
    char base[ROOMS_FILTER_SIZE];
};

struct rooms_search {
    struct rooms_search_config config;
    struct view views[1 + ROOMS_FILTERS]; /* the first has the empty filter */
    struct rooms_summary summaries[];     /* by view and node */
};

struct branch {
    uint32_t at;
    unsigned inside; /* a bit for each end of the range that the branch cannot pass */
};

/* One search, through the machines of a region that have enough cores. */
struct walk {
    const struct rooms_search_config *config;
    const struct rooms_node *nodes;
    const struct rooms_query *q;
    const struct view *view;
    struct rooms_summary *summaries;
    const struct walk *base; /* NULL: the view has none */
    struct room start;       /* these two: the range in the present section */
    struct room end;
    uint32_t sections_left; /* of the query's further ones */
    size_t depth;
    struct branch stack[DEPTH_MAX];
};

size_t rooms_search_size(uint32_t machines_max)
{
    return sizeof(struct rooms_search) +
           ((size_t)machines_max + 1) * (1 + ROOMS_FILTERS) * sizeof(struct rooms_summary);
}

struct rooms_search *rooms_search_init(void *memory, const struct rooms_search_config *config)
{
    struct rooms_search *s = memory;

    s->config = *config;
    return s;
}

/* --- summaries --- */

static struct rooms_summary *summaries_of(struct rooms_search *s, const struct view *view)
{
    return s->summaries + (size_t)(view - s->views) * ((size_t)s->config.machines_max + 1);
}

/* No summary was made at this time. */
static uint64_t mark_of(const struct view *view)
{
    return view->since - 1;
}

static void mark_exceptions(struct rooms_search *s, struct view *view)
{
    const struct rooms_node *nodes = s->config.rooms->nodes;
    struct rooms_summary *summaries = summaries_of(s, view);
    struct rooms_exceptions found;

    view->is_sparse = s->config.exceptions(s->config.user, view->filter, &found);
    view->has_base = view->is_sparse && found.has_base;
    if (view->has_base) {
        FLY_CHECK(fly_copy_string(view->base, sizeof view->base, found.base));
    }
    for (uint32_t i = 0; view->is_sparse && i < found.count; i++) {
        for (uint32_t at = found.machines[i] + 1;
             nodes[at].priority != 0 && summaries[at].made != mark_of(view);
             at = nodes[at].parent) {
            summaries[at].made = mark_of(view);
        }
    }
}

static struct view *choose_view(struct rooms_search *s, const char *filter, unsigned order)
{
    struct view *oldest = &s->views[1];

    for (size_t i = 0; i <= ROOMS_FILTERS; i++) {
        if (s->views[i].order == order && strcmp(s->views[i].filter, filter) == 0) {
            return &s->views[i];
        }
        oldest = i > 0 && s->views[i].used < oldest->used ? &s->views[i] : oldest;
    }
    FLY_CHECK(fly_copy_string(oldest->filter, ROOMS_FILTER_SIZE, filter));
    oldest->order = order;
    oldest->since = ++s->config.rooms->clock;
    mark_exceptions(s, oldest);
    return oldest;
}

static uint8_t limit_of(const struct walk *w, uint32_t at)
{
    return w->view->filter[0] == '\0' ? ROOMS_UNLIMITED
                                      : w->config->limit(w->config->user, at - 1, w->view->filter);
}

static bool is_current(const struct walk *w, uint32_t at)
{
    const uint64_t made = w->summaries[at].made;

    return at == 0 || (made >= w->nodes[at].changed && made >= w->view->since);
}

static bool precedes(const struct walk *w, uint32_t a, uint32_t b)
{
    return w->q->order != 0 ? w->config->ranks_before(w->config->user, w->q->order, a, b)
                            : w->config->precedes(w->config->user, a, b);
}

static void merge(const struct walk *w, struct rooms_summary *sum, const struct rooms_summary *part)
{
    if (part->count == 0) {
        return;
    }
    if (sum->count == 0 || precedes(w, part->first, sum->first)) {
        sum->first = part->first;
    }
    for (unsigned side = LOW; side <= HIGH; side++) {
        if (sum->count == 0 || (part->cores[side] > sum->cores[side]) == (side == HIGH)) {
            sum->cores[side] = part->cores[side];
        }
        if (sum->count == 0 ||
            (part->memory_bytes[side] > sum->memory_bytes[side]) == (side == HIGH)) {
            sum->memory_bytes[side] = part->memory_bytes[side];
        }
        if (sum->count == 0 || (part->limit[side] > sum->limit[side]) == (side == HIGH)) {
            sum->limit[side] = part->limit[side];
        }
    }
    sum->count += part->count;
    sum->limit_sum += part->limit_sum;
}

/* One step of renewing the outdated summaries of a branch, children first. Returns the next node.
 */
static uint32_t renew(const struct walk *w, uint32_t at)
{
    const struct rooms_node *n = &w->nodes[at];
    const uint32_t child = n->child[is_current(w, n->child[LOW]) ? HIGH : LOW];

    if (!is_current(w, child)) {
        return child;
    }
    const uint8_t own = limit_of(w, at);
    struct rooms_summary *sum = &w->summaries[at];
    *sum = (struct rooms_summary){.made = w->view->used,
                                  .memory_bytes = {n->room.memory_bytes, n->room.memory_bytes},
                                  .cores = {n->room.cores, n->room.cores},
                                  .first = at - 1,
                                  .count = own > 0,
                                  .limit_sum = own,
                                  .limit = {own, own},
                                  .own = own};
    merge(w, sum, &w->summaries[n->child[LOW]]);
    merge(w, sum, &w->summaries[n->child[HIGH]]);
    return n->parent;
}

/* The branch had no exception, and has not changed since. */
static bool follows_base(const struct walk *w, uint32_t at)
{
    return w->view->is_sparse && w->summaries[at].made != mark_of(w->view) &&
           w->nodes[at].changed <= w->view->since;
}

static struct rooms_summary base_summary(const struct walk *base, uint32_t top)
{
    if (base == NULL) {
        return (struct rooms_summary){.count = 0};
    }
    for (uint32_t at = top; !is_current(base, top);) {
        at = renew(base, at);
    }
    return base->summaries[top];
}

static const struct rooms_summary *summary_of(const struct walk *w, uint32_t top)
{
    for (uint32_t at = top; !is_current(w, top);) {
        if (follows_base(w, at)) {
            w->summaries[at] = base_summary(w->base, at);
            w->summaries[at].made = w->view->used;
            at = w->nodes[at].parent;
        } else {
            at = renew(w, at);
        }
    }
    return &w->summaries[top];
}

/* --- the walk --- */

static void push(struct walk *w, uint32_t at, unsigned inside)
{
    if (at != 0) {
        FLY_CHECK(w->depth < DEPTH_MAX);
        w->stack[w->depth++] = (struct branch){at, inside};
    }
}

static void look_through(struct walk *w, struct rooms_search *s, const struct rooms_query *q,
                         const char *filter)
{
    struct view *view = choose_view(s, filter, q->order);

    view->used = s->config.rooms->clock++;
    w->config = &s->config;
    w->nodes = s->config.rooms->nodes;
    w->q = q;
    w->view = view;
    w->summaries = summaries_of(s, view);
    w->base = NULL;
}

static void begin(struct walk *w, struct walk *base, struct rooms_search *s,
                  const struct rooms_query *q)
{
    look_through(w, s, q, q->filter);
    if (w->view->has_base) {
        look_through(base, s, q, w->view->base);
        w->base = base;
    }
    w->start = w->end = q->wanted;
    w->end.cores = UINT32_MAX;
    w->sections_left = q->more.count;
    w->depth = 0;
    push(w, s->config.rooms->root, 0);
}

/* Whether a branch is left. After one section, the walk goes on with the next. */
static bool goes_on(struct walk *w)
{
    if (w->depth == 0 && w->sections_left > 0) {
        w->start.section = w->end.section = w->q->more.all[--w->sections_left];
        push(w, w->config->rooms->root, 0);
    }
    return w->depth > 0;
}

/* Queues the children that reach into the range, so that the side `first` comes next. Returns
 * the limit of the branch's own machine, or 0 if that machine does not take the VM. */
static uint8_t descend(struct walk *w, struct branch b, unsigned first)
{
    const struct rooms_node *n = &w->nodes[b.at];

    if ((b.inside & 1 << LOW) == 0 && rooms_compare(&n->room, 0, &w->start, 0) < 0) {
        push(w, n->child[HIGH], b.inside);
        return 0;
    }
    if ((b.inside & 1 << HIGH) == 0 && rooms_compare(&n->room, 0, &w->end, 0) > 0) {
        push(w, n->child[LOW], b.inside);
        return 0;
    }
    push(w, n->child[!first], b.inside | 1U << first);
    push(w, n->child[first], b.inside | 1U << !first);
    if (n->room.memory_bytes < w->q->wanted.memory_bytes) {
        return 0;
    }
    return b.inside == INSIDE || is_current(w, b.at) ? w->summaries[b.at].own : limit_of(w, b.at);
}

/* --- counting --- */

static uint64_t fits(const struct room *wanted, uint32_t cores, uint64_t memory_bytes)
{
    const uint64_t by_cores = wanted->cores == 0 ? UINT64_MAX : cores / wanted->cores;
    const uint64_t by_memory = memory_bytes / wanted->memory_bytes;

    return by_cores < by_memory ? by_cores : by_memory;
}

static uint64_t limited(uint64_t count, uint8_t limit)
{
    return limit != ROOMS_UNLIMITED && limit < count ? limit : count;
}

/* Adds a branch as a whole. False: its bounds leave the sum open. */
static bool count_branch(const struct room *wanted, const struct rooms_summary *sum,
                         struct rooms_total *total)
{
    const uint64_t least = fits(wanted, sum->cores[LOW], sum->memory_bytes[LOW]);
    const uint64_t most = fits(wanted, sum->cores[HIGH], sum->memory_bytes[HIGH]);
    const uint64_t each = limited(least, sum->limit[LOW]);

    if (sum->count == 0 || each == limited(most, sum->limit[HIGH])) {
        total->machines += each > 0 ? sum->count : 0;
        total->fits += each * sum->count;
        return true;
    }
    if (sum->limit[HIGH] != ROOMS_UNLIMITED && sum->limit[HIGH] <= least) {
        total->machines += sum->count;
        total->fits += sum->limit_sum;
        return true;
    }
    return false;
}

struct rooms_total rooms_count(struct rooms_search *s, const struct rooms_query *q)
{
    struct rooms_total total = {0, 0};
    struct walk w;
    struct walk base;

    FLY_CHECK(q->wanted.memory_bytes > 0);
    for (begin(&w, &base, s, q); goes_on(&w);) {
        const struct branch b = w.stack[--w.depth];
        if (b.inside == INSIDE && count_branch(&q->wanted, summary_of(&w, b.at), &total)) {
            continue;
        }
        const struct room *room = &w.nodes[b.at].room;
        const uint8_t limit = descend(&w, b, LOW);
        if (limit > 0) {
            total.machines++;
            total.fits += limited(fits(&q->wanted, room->cores, room->memory_bytes), limit);
        }
    }
    return total;
}

/* --- ranking --- */

struct rank {
    uint32_t cores;
    uint32_t machine;
};

static bool beats(const struct walk *w, struct rank a, struct rank b)
{
    return a.cores != b.cores && w->q->order == 0 ? (a.cores < b.cores) == w->q->least
                                                  : precedes(w, a.machine, b.machine);
}

static struct rank rank_of(const struct walk *w, uint32_t machine)
{
    return (struct rank){w->nodes[machine + 1].room.cores, machine};
}

/* No machine of the branch beats this rank. */
static struct rank bound_of(const struct walk *w, const struct rooms_summary *sum)
{
    return (struct rank){sum->cores[w->q->least ? LOW : HIGH], sum->first};
}

static unsigned better_side(const struct walk *w, struct branch b)
{
    const unsigned usual = w->q->least ? LOW : HIGH;

    if (b.inside != INSIDE) {
        return usual;
    }
    const struct rooms_summary *low = summary_of(w, w->nodes[b.at].child[LOW]);
    const struct rooms_summary *high = summary_of(w, w->nodes[b.at].child[HIGH]);
    if (low->count == 0 || high->count == 0) {
        return usual;
    }
    return beats(w, bound_of(w, low), bound_of(w, high)) ? LOW : HIGH;
}

static uint32_t insert(const struct walk *w, uint32_t machine, uint32_t *out, uint32_t count,
                       uint32_t max)
{
    uint32_t at = 0;

    for (uint32_t end = count; at < end;) {
        const uint32_t middle = at + (end - at) / 2;
        if (beats(w, rank_of(w, machine), rank_of(w, out[middle]))) {
            end = middle;
        } else {
            at = middle + 1;
        }
    }
    if (at == max || (w->q->accepts != NULL && !w->q->accepts(w->q->user, machine))) {
        return count;
    }
    count += count < max;
    memmove(out + at + 1, out + at, (count - at - 1) * sizeof *out);
    out[at] = machine;
    return count;
}

uint32_t rooms_rank(struct rooms_search *s, const struct rooms_query *q, uint32_t *out,
                    uint32_t max)
{
    uint32_t count = 0;
    struct walk w;
    struct walk base;

    FLY_CHECK(max > 0);
    for (begin(&w, &base, s, q); goes_on(&w);) {
        const struct branch b = w.stack[--w.depth];
        if (b.inside == INSIDE) {
            const struct rooms_summary *sum = summary_of(&w, b.at);
            if (sum->count == 0 || sum->memory_bytes[HIGH] < q->wanted.memory_bytes ||
                (count == max && !beats(&w, bound_of(&w, sum), rank_of(&w, out[max - 1])))) {
                continue;
            }
        }
        if (descend(&w, b, better_side(&w, b)) > 0) {
            count = insert(&w, b.at - 1, out, count, max);
        }
    }
    return count;
}
