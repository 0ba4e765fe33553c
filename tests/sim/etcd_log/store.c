#include "tests/sim/etcd_log/store.h"

#include <string.h>

#include "proto/base/check.h"

static bool same_lead(const struct replica_lead *a, const struct replica_lead *b)
{
    return a->term == b->term && a->boot == b->boot;
}

static void read(const struct store *s, const struct replica_ask *ask, enum store_server server,
                 struct replica_answer *out, struct store_room *room)
{
    const bool old = server == STORE_BEHIND && s->old_last >= s->floor.index;
    const uint64_t last = old ? s->old_last : s->last;

    out->entries = room->entries;
    if (server == STORE_FAR_BEHIND && s->left_floor.index > 0) {
        out->lead = s->left_lead;
        out->floor = s->left_floor;
        return;
    }
    if (old) {
        out->lead = s->old_lead;
    }
    for (uint64_t i = ask->index; i <= last && out->entry_count < REPLICA_READ_MAX; i++) {
        const struct store_entry *e = &s->entries[i];
        if (e->there) {
            room->entries[out->entry_count++] = (struct replica_entry){i, {e->data, e->size}};
        }
    }
}

static struct store_page *page_at(struct store *s, uint64_t index, uint32_t page)
{
    for (size_t i = 0; i < STORE_PAGES_MAX; i++) {
        if (s->pages[i].index == index && (index == 0 || s->pages[i].page == page)) {
            return &s->pages[i];
        }
    }
    return NULL;
}

static void put_page(struct store *s, const struct replica_ask *ask)
{
    struct store_page *page = page_at(s, ask->index, ask->page);

    page = page != NULL ? page : page_at(s, 0, 0);
    FLY_CHECK(page != NULL && ask->data.size <= sizeof page->data);
    page->index = ask->index;
    page->page = ask->page;
    page->size = ask->data.size;
    memcpy(page->data, ask->data.data, page->size);
}

static void append(struct store *s, const struct replica_ask *ask)
{
    struct store_entry *e = &s->entries[ask->index];

    FLY_CHECK(ask->index < STORE_ENTRIES_MAX && ask->data.size <= sizeof e->data);
    e->there = true;
    e->size = ask->data.size;
    memcpy(e->data, ask->data.data, e->size);
    s->last = ask->index > s->last ? ask->index : s->last;
}

static void trim(struct store *s, const struct replica_ask *ask)
{
    for (uint64_t i = 0; i < ask->index; i++) {
        s->entries[i].there = false;
    }
    for (size_t i = 0; i < STORE_PAGES_MAX; i++) {
        if (s->pages[i].index < ask->floor.index) {
            s->pages[i].index = 0;
        }
    }
}

static bool may(const struct store *s, const struct replica_ask *ask)
{
    return same_lead(&s->lead, &ask->lead) &&
           (ask->kind != REPLICA_FLOOR || memcmp(&s->floor, &ask->was, sizeof s->floor) == 0);
}

static void change(struct store *s, const struct replica_ask *ask)
{
    if (ask->kind == REPLICA_TAKE) {
        s->lead = ask->next;
    } else if (ask->kind == REPLICA_APPEND) {
        append(s, ask);
    } else if (ask->kind == REPLICA_PAGE) {
        put_page(s, ask);
    } else if (ask->kind == REPLICA_FLOOR) {
        s->floor = ask->floor;
        if (s->floor.size == 0) {
            s->left_lead = s->lead;
            s->left_floor = s->floor;
        }
    } else if (ask->kind == REPLICA_TRIM) {
        trim(s, ask);
    }
}

void store_ask(struct store *s, const struct replica_ask *ask, enum store_server server,
               struct replica_answer *out, struct store_room *room)
{
    *out = (struct replica_answer){.id = ask->id, .lead = s->lead, .floor = s->floor};
    if (ask->kind == REPLICA_READ) {
        read(s, ask, server, out, room);
    } else if (ask->kind == REPLICA_PAGE_READ) {
        const struct store_page *page = page_at(s, ask->index, ask->page);
        out->page = page != NULL ? (struct fly_bytes){page->data, page->size} : out->page;
    } else if (may(s, ask)) {
        out->done = true;
        change(s, ask);
    }
}
