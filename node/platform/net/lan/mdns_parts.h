/* mdns_parts - the state that the files of the responder share. */
#ifndef FLY_NODE_NET_LAN_MDNS_PARTS_H
#define FLY_NODE_NET_LAN_MDNS_PARTS_H

#include "node/platform/net/lan/mdns.h"

#define MDNS_NEVER INT64_MAX
#define MDNS_LONG_AGO (INT64_MIN / 2)

struct mdns_entry {
    char label[MDNS_LABEL_SIZE];
    enum mdns_state state; /* MDNS_ABSENT: only its goodbye remains to be sent */
    uint8_t probes;        /* sent in this round; a round also runs in MDNS_CONFLICT */
    uint8_t announcements; /* left to send */
    struct mdns_address rival;
    int64_t probe_ms;     /* when the next probe is due, or the round ends */
    int64_t answer_ms;    /* when the record or its goodbye is due */
    int64_t multicast_ms; /* when this edge or a sibling last multicast the record */
    int64_t own_ms;       /* when this edge last did */
};

/* A reply to a one-shot query (section 6.7). */
struct mdns_unicast {
    struct mdns_peer to;
    char label[MDNS_LABEL_SIZE];
    uint16_t id;
    uint16_t type;
    int64_t due_ms;
};

struct mdns {
    struct mdns_address own;
    mdns_conflict *conflict;
    void *user;
    int64_t delay_ms;
    int64_t due_ms; /* no entry is due earlier */
    uint32_t sibling_count;
    uint32_t unicast_count;
    uint32_t count;
    struct mdns_entry *entries; /* one of `tables`, sorted by label */
    struct mdns_unicast unicasts[MDNS_UNICASTS_MAX];
    struct mdns_address siblings[MDNS_SIBLINGS_MAX];
    struct mdns_entry tables[2][2 * MDNS_NAMES_MAX]; /* half of each is for goodbyes */
};

/* NULL: the name is absent. */
struct mdns_entry *mdns_entry(const struct mdns *m, const char *label);
bool mdns_is_sibling(const struct mdns *m, const struct mdns_address *address);
/* Begins a round of probes at `start_ms`. */
void mdns_probe(struct mdns *m, struct mdns_entry *e, int64_t start_ms);
/* Multicasts the record at `due_ms` plus this edge's delay, unless it is due earlier. */
void mdns_answer(struct mdns *m, struct mdns_entry *e, int64_t due_ms);
/* This edge or a sibling has multicast the record. */
void mdns_answered(struct mdns *m, struct mdns_entry *e, int64_t now_ms);

#endif
