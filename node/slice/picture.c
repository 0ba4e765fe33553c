#include "node/slice/picture.h"

#include "node/slice/core/state/snapshot.h"
#include "node/slice/journal/journal.h"

void *picture_take(struct picture *p, struct owner *owner)
{
    const struct slice_totals *sum = slice_totals(owner_state(owner));
    struct slice_view *view = slice_view_take(owner_state(owner));

    if (view != NULL && p->dir[0] != '\0') {
        past_copy_take(&p->past, owner_retained(owner), sum->tag, sum->incarnation);
    }
    return view;
}

enum fly_status picture_encode(const struct picture *p, void *view, uint8_t **data, size_t *size)
{
    size_t max = snapshot_size_max(view);

    if (p->past.data != NULL) {
        past_copy_store(&p->past, p->dir);
    }
    *data = journal_malloc(max);
    if (*data != NULL) {
        *size = snapshot_encode(view, *data, max);
    }
    return *data != NULL ? FLY_OK : FLY_RESOURCE_EXHAUSTED;
}

void picture_fini(struct picture *p)
{
    past_copy_drop(&p->past);
}

void picture_past(const struct picture *p, struct owner *owner)
{
    const struct slice_totals *sum = slice_totals(owner_state(owner));

    if (p->dir[0] != '\0') {
        past_file_load(p->dir, sum->tag, sum->incarnation, sum->seq, owner_retained(owner));
    }
}
