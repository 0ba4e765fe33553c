#include "node/events/usage_tally.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { ROW_FRAME_BYTES = 4 }; /* a row's tag and length */

struct share {
    const struct usage_item *item; /* NULL: only a wait, or a machine */
    uint64_t ms;
    const struct machine_times *times;
};

static Fly__V1__UsageRow *new_row(struct usage_tally *t, const char *name)
{
    Fly__V1__UsageRow *row = pool_message(&t->pool, &fly__v1__usage_row__descriptor);

    row->name = pool_text(&t->pool, name);
    return row;
}

static Fly__V1__UsageRow *total_of(struct usage_tally *t)
{
    t->total = t->total != NULL ? t->total : new_row(t, "");
    return t->total;
}

static Fly__V1__UsageRow *row_of(struct usage_tally *t, const char *name)
{
    size_t low = 0;

    for (size_t high = t->count; low < high;) {
        const size_t middle = (low + high) / 2;
        const int order = strcmp(t->rows[middle]->name, name);
        if (order == 0) {
            return t->rows[middle];
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    if (t->count == t->max) {
        t->max = 2 * t->max + 64;
        void *grown = realloc((void *)t->rows, t->max * sizeof(void *));
        FLY_CHECK(grown != NULL);
        t->rows = (Fly__V1__UsageRow **)grown;
    }
    memmove((void *)(t->rows + low + 1), (void *)(t->rows + low),
            (t->count++ - low) * sizeof(void *));
    t->rows[low] = new_row(t, name);
    return t->rows[low];
}

static Fly__V1__DeviceUsage *kind_of(struct usage_tally *t, Fly__V1__UsageRow *row,
                                     const char *kind)
{
    size_t at = 0;

    while (at < row->n_devices && strcmp(row->devices[at]->kind, kind) < 0) {
        at++;
    }
    if (at < row->n_devices && strcmp(row->devices[at]->kind, kind) == 0) {
        return row->devices[at];
    }
    Fly__V1__DeviceUsage **all =
        (Fly__V1__DeviceUsage **)pool_take(&t->pool, row->n_devices + 1, sizeof(void *));
    for (size_t i = 0; i < row->n_devices; i++) {
        all[i < at ? i : i + 1] = row->devices[i];
    }
    all[at] = pool_message(&t->pool, &fly__v1__device_usage__descriptor);
    all[at]->kind = pool_text(&t->pool, kind);
    row->devices = all;
    row->n_devices++;
    return all[at];
}

static void add_times(struct usage_tally *t, Fly__V1__UsageRow *row, const struct machine_times *m)
{
    if (row->utilization == NULL) {
        row->utilization = pool_message(&t->pool, &fly__v1__utilization__descriptor);
    }
    Fly__V1__Utilization *sum = row->utilization;

    sum->listed_ms += m->listed_ms;
    sum->used_ms += m->used_ms;
    sum->down_ms += m->down_ms;
    sum->cordoned_ms += m->cordoned_ms;
    sum->fraction = sum->listed_ms > 0 ? (double)sum->used_ms / (double)sum->listed_ms : 0;
}

static void add_to_row(struct usage_tally *t, Fly__V1__UsageRow *row, struct share share)
{
    const struct usage_item *item = share.item;

    if (share.times != NULL) {
        add_times(t, row, share.times);
    }
    if (item == NULL) {
        row->waited_ms += share.ms;
        return;
    }
    row->reservations++;
    row->running += item->ended_ms == INT64_MAX;
    row->machine_ms += item->whole ? share.ms : 0;
    row->core_ms += share.ms * item->millicores / MILLICORES;
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && item->devices->kinds[i].count != 0; i++) {
        const struct device_kind *kind = &item->devices->kinds[i];
        kind_of(t, row, kind->name)->ms += share.ms * kind->count;
    }
}

static void add_to_labels(struct usage_tally *t, const char *labels, struct share share)
{
    char label[FLY_MACHINE_LABELS_SIZE];

    do { /* once for no label at all, which has the row without a name */
        const size_t size = strcspn(labels, ",");
        FLY_CHECK(size < sizeof label);
        memcpy(label, labels, size);
        label[size] = '\0';
        add_to_row(t, row_of(t, label), share);
        labels += size + (labels[size] == ',');
    } while (labels[0] != '\0');
}

static void add(struct usage_tally *t, const struct usage_item *item, struct share share)
{
    add_to_row(t, total_of(t), share);
    if (t->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_LABEL) {
        add_to_labels(t, item->labels, share);
    } else if (t->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE_LABEL) {
        add_to_labels(t, item->machine_labels, share);
    } else {
        const bool by_user = t->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_USER;
        add_to_row(t, row_of(t, by_user ? item->owner : item->machine), share);
    }
}

static bool began_within(const struct usage_tally *t, const struct usage_item *item)
{
    return item->started_ms >= t->since_ms && item->started_ms < t->until_ms;
}

uint64_t usage_item_ms(const struct usage_item *item, int64_t since_ms, int64_t until_ms)
{
    const int64_t from_ms = item->started_ms > since_ms ? item->started_ms : since_ms;
    const int64_t to_ms = item->ended_ms < until_ms ? item->ended_ms : until_ms;

    return from_ms < to_ms ? (uint64_t)(to_ms - from_ms) : 0;
}

void usage_tally_add(struct usage_tally *t, const struct usage_item *item)
{
    const uint64_t ms = usage_item_ms(item, t->since_ms, t->until_ms);

    /* After a takeover, another clock may have dated the end before the start. */
    if (ms > 0 || began_within(t, item)) {
        add(t, item, (struct share){.item = item, .ms = ms});
    }
}

void usage_tally_add_wait(struct usage_tally *t, const struct usage_item *item, uint32_t waited_ms)
{
    if (waited_ms != 0 && began_within(t, item)) {
        add(t, item, (struct share){.ms = waited_ms});
    }
}

void usage_tally_add_machine(struct usage_tally *t, const char *name, const char *labels,
                             const struct machine_times *times)
{
    const struct usage_item machine = {.machine = name, .machine_labels = labels};

    add(t, &machine, (struct share){.times = times});
}

static bool is_used(const Fly__V1__UsageRow *row)
{
    return row->reservations > 0 || row->waited_ms > 0;
}

static uint64_t device_ms(const Fly__V1__UsageRow *row)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < row->n_devices; i++) {
        sum += row->devices[i]->ms;
    }
    return sum;
}

static int largest_first(const void *left, const void *right)
{
    const Fly__V1__UsageRow *a = *(Fly__V1__UsageRow *const *)left;
    const Fly__V1__UsageRow *b = *(Fly__V1__UsageRow *const *)right;
    const uint64_t pairs[][2] = {{is_used(a), is_used(b)},
                                 {a->machine_ms, b->machine_ms},
                                 {device_ms(a), device_ms(b)},
                                 {a->core_ms, b->core_ms}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(pairs); i++) {
        if (pairs[i][0] != pairs[i][1]) {
            return pairs[i][0] > pairs[i][1] ? -1 : 1;
        }
    }
    return strcmp(a->name, b->name);
}

void usage_tally_tell(struct usage_tally *t, Fly__V1__UsageReply *reply)
{
    size_t bytes = 0;
    size_t count = 0;

    if (t->count > 0) {
        qsort((void *)t->rows, t->count, sizeof(void *), largest_first);
    }
    reply->since_ms = t->since_ms;
    reply->until_ms = t->until_ms;
    reply->by = t->by;
    reply->total = total_of(t);
    reply->rows = t->rows;
    for (reply->n_rows = 0; count < t->count; count++) {
        bytes += ROW_FRAME_BYTES + fly__v1__usage_row__get_packed_size(t->rows[count]);
        if (bytes > USAGE_ROWS_BYTES_MAX) {
            break;
        }
        reply->n_rows += is_used(t->rows[count]);
    }
    reply->n_unused = count - reply->n_rows;
    reply->unused = reply->n_unused > 0 ? t->rows + reply->n_rows : NULL;
    reply->omitted_rows = (uint32_t)(t->count - count);
}

void usage_tally_fini(struct usage_tally *t)
{
    free((void *)t->rows);
    pool_free(&t->pool);
}
