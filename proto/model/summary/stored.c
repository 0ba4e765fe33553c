#include "proto/model/summary/stored.h"

#include <string.h>

/* Upper bounds of what the encoding adds to the texts. */
enum { ENTRY_OVERHEAD = 18, COUNT_OVERHEAD = 8 };

void summary_stored_init(struct summary_stored *s)
{
    s->pb = (Fly__V1__AppSummary)FLY__V1__APP_SUMMARY__INIT;
    s->pb.differences = s->pointers;
    s->used = 0;
    s->packed = COUNT_OVERHEAD;
}

static char *keep(struct summary_stored *s, const char *text)
{
    char *copy = memcpy(s->texts + s->used, text, strlen(text) + 1);

    s->used += strlen(text) + 1;
    return copy;
}

void summary_stored_add(void *stored, const struct summary_entry *entry)
{
    struct summary_stored *s = stored;
    const char *action = summary_action_name(entry->action);
    const size_t size = strlen(action) + strlen(entry->kind) + strlen(entry->service) +
                        strlen(entry->name) + strlen(entry->text) + ENTRY_OVERHEAD;

    if (s->pb.omitted > 0 || s->pb.n_differences == SUMMARY_STORED_MAX ||
        s->packed + size > SUMMARY_STORED_BYTES) {
        s->pb.omitted++;
        return;
    }
    Fly__V1__AppDifference *one = &s->differences[s->pb.n_differences];
    *one = (Fly__V1__AppDifference)FLY__V1__APP_DIFFERENCE__INIT;
    one->action = keep(s, action);
    one->kind = keep(s, entry->kind);
    one->service = keep(s, entry->service);
    one->name = keep(s, entry->name);
    one->text = keep(s, entry->text);
    s->pointers[s->pb.n_differences++] = one;
    s->packed += size;
}

bool summary_stored_valid(const Fly__V1__AppSummary *summary)
{
    return summary == NULL ||
           (summary->n_differences <= SUMMARY_STORED_MAX &&
            protobuf_c_message_get_packed_size(&summary->base) <= SUMMARY_STORED_BYTES);
}
