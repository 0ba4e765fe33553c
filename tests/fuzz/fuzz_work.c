/*
 * Bytes as log entries for the queues of a small slice: refused with nothing changed, or applied. A
 * snapshot of what came of it decodes to the same queues.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "node/slice/core/queue/work_entry.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct slice_config config = {
    .machines_max = 1, .records_max = 16, .jobs_max = WORK_JOBS_MIN};
static struct slice_effects effects;

static struct slice_state *make(void **memory)
{
    *memory = calloc(1, slice_state_size(&config));
    FLY_CHECK(*memory != NULL);
    return slice_state_init(*memory, &config);
}

/* Led by 7. */
static void begin(struct slice_state *s)
{
    const struct command found = {
        .type = COMMAND_FOUND, .tag = 5, .incarnation = 9, .machines_max = 1, .records_max = 16};
    const struct command lead = {.type = COMMAND_LEAD, .term = 1};
    const struct batch_head head = {.wall_ms = 1000, .slice_ms = 1000, .boot = 7, .batch = 1};
    uint8_t batch[256];
    struct fly_writer w;

    entry_begin(&w, batch, sizeof batch, &head);
    FLY_CHECK(entry_put(&w, &found) && entry_put(&w, &lead));
    FLY_CHECK(slice_apply(s, batch, entry_end(&w), &effects, NULL) == FLY_OK);
}

static void check_snapshot(struct slice_state *s)
{
    struct slice_view *view = slice_view_take(s);
    const size_t max = snapshot_size_max(view);
    uint8_t *bytes = malloc(max);
    void *memory = NULL;
    struct slice_state *again = make(&memory);

    FLY_CHECK(bytes != NULL);
    const size_t size = snapshot_encode(view, bytes, max);
    slice_view_drop(s, view);
    FLY_CHECK(snapshot_decode(again, bytes, size, NULL) == FLY_OK);
    FLY_CHECK(memcmp(work_totals(slice_work(again)), work_totals(slice_work(s)),
                     sizeof(struct work_totals)) == 0);
    free(memory);
    free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    void *memory = NULL;
    struct slice_state *s = make(&memory);

    begin(s);
    /* several entries in one input, each behind its length: 16 bits, little-endian */
    while (size >= 2) {
        const struct work_totals before = *work_totals(slice_work(s));
        size_t entry = (size_t)(data[0] | data[1] << 8);
        entry = entry < size - 2 ? entry : size - 2;
        if (slice_apply(s, data + 2, entry, &effects, NULL) != FLY_OK) {
            FLY_CHECK(memcmp(&before, work_totals(slice_work(s)), sizeof before) == 0);
        }
        data += 2 + entry;
        size -= 2 + entry;
    }
    check_snapshot(s);
    free(memory);
    return 0;
}
