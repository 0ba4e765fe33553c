#include "node/server/absence.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/keys/contacts.h"
#include "node/cluster/managed_etcd/seating.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

/* After a restart, gossip lists no node that has been down since. The stored contacts do. */
static void recall_name(const struct front *f, uint32_t slice, char out[static FLY_NAME_SIZE])
{
    uint32_t count = 0;
    struct contact *contacts =
        f->config.contacts != NULL ? contacts_copy(f->config.contacts, &count) : NULL;

    for (uint32_t i = 0; i < count; i++) {
        if (contacts[i].credential.slice_tag == slice) {
            (void)fly_copy_string(out, FLY_NAME_SIZE, contacts[i].credential.name);
        }
    }
    free(contacts);
}

bool absence_of_quorum(const struct front *f, char hint[static ABSENCE_HINT_SIZE])
{
    uint32_t count = 0;
    struct contact *contacts =
        f->config.contacts != NULL ? contacts_copy(f->config.contacts, &count) : NULL;
    char missing[SEATING_NAMES_SIZE] = "";
    char awaited[SEATING_NAMES_SIZE];
    size_t size = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct credential *c = &contacts[i].credential;
        const struct stream *st = streams_find(f->config.streams, c->slice_tag);
        if (st != NULL && !st->forgotten && directory_host(f->config.directory, st->tag) == NULL) {
            fly_text_append(missing, sizeof missing, &size, "%s%s", size > 0 ? ", " : "", c->name);
        }
    }
    free(contacts);
    if (!seating_awaited(f->config.directory, missing, awaited)) {
        return false;
    }
    (void)snprintf(hint, ABSENCE_HINT_SIZE, "etcd has no quorum: start %s", awaited);
    return true;
}

/* Advice to remove a lost node must not lead to a replacement that has taken its name. */
static bool is_name_reused(const struct directory *d, const char *name, uint32_t slice)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct credential *c = &d->members[i].credential;
        if (c->slice_tag != slice && strcmp(c->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The slice's own node, unless that serves and has handed the slice to another peer. */
static const struct gossip_member *responsible(const struct directory *d, uint32_t slice)
{
    const struct gossip_member *host = directory_host(d, slice);
    const struct gossip_member *leader = directory_owner(d, slice);

    return host != NULL && directory_serves(host) && leader != NULL ? leader : host;
}

struct absence absence_of(const struct front *f, uint32_t slice)
{
    const struct gossip_member *m = responsible(f->config.directory, slice);
    const bool is_self = m != NULL ? m->self : slice == f->config.tag;
    const bool is_down =
        !is_self && (m == NULL || m->state == GOSSIP_DEAD || m->state == GOSSIP_LEFT);
    const bool is_unready = is_self || (m != NULL && m->state == GOSSIP_ALIVE && !m->meta.serving);
    struct absence a = {.hint = "try again; `flyrpc cluster slice list` shows why"};

    if (m != NULL || is_self) {
        (void)fly_copy_string(a.node, sizeof a.node,
                              m != NULL ? m->credential.name : f->config.node_name);
    } else {
        recall_name(f, slice, a.node);
    }
    if (a.node[0] != '\0') {
        memcpy(a.who, a.node, sizeof a.who);
    } else {
        (void)snprintf(a.who, sizeof a.who, "the node of slice %06x", slice);
    }
    (void)snprintf(a.text, sizeof a.text, "%s %s", a.who,
                   is_unready ? "is running, but its slice is unavailable" : "is unreachable");
    const struct gossip_member *host = directory_host(f->config.directory, slice);
    if ((host == NULL || directory_shares_slice(host)) && absence_of_quorum(f, a.hint)) {
        size_t size = strlen(a.text); /* a doubtful launch has a hint of its own */
        fly_text_append(a.text, sizeof a.text, &size, " (%s)", a.hint);
        return a;
    }
    if (is_unready) {
        (void)fly_copy_string(a.hint, sizeof a.hint,
                              "try again; the node may be starting or lack a quorum, and `flyrpc "
                              "doctor` shows why");
    } else if (is_down && a.node[0] != '\0' &&
               !is_name_reused(f->config.directory, a.node, slice)) {
        (void)snprintf(a.hint, sizeof a.hint,
                       "try again when %s is back; if it is lost for good, run `flyrpc machines "
                       "remove %s`",
                       a.node, a.node);
    }
    return a;
}

void absence_refusal(const struct front *f, uint32_t slice, struct refusal *r, const char *format,
                     ...)
{
    const struct absence a = absence_of(f, slice);
    char lead[REFUSAL_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(lead, sizeof lead, format, arguments);
    va_end(arguments);
    refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, a.hint,
                "%.*s: %s", (int)(sizeof lead - strlen(a.text) - sizeof ": "), lead, a.text);
}

uint32_t absence_unheard(const struct front *f)
{
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (!st->forgotten && catalog_slice_unheard(f->config.catalog, st->tag)) {
            return st->tag;
        }
    }
    return 0;
}

void absent_peers_add(struct absent_peers *list, const struct front *f, uint32_t slice)
{
    const struct absence a = absence_of(f, slice);

    FLY_CHECK(list->count < STREAMS_MAX);
    struct absent_peer *row = &list->rows[list->count];
    fly__v1__absent_peer__init(&row->pb);
    slice_format(slice, row->slice);
    memcpy(row->node, a.node, sizeof row->node);
    row->pb.slice = row->slice;
    row->pb.node = row->node;
    list->pointers[list->count++] = &row->pb;
}

void absent_peers_fill(struct absent_peers *list, const struct front *f)
{
    list->count = 0;
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (!st->forgotten && (!catalog_slice_reachable(f->config.catalog, st->tag) ||
                               catalog_slice_unheard(f->config.catalog, st->tag))) {
            absent_peers_add(list, f, st->tag);
        }
    }
}
