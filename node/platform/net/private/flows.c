#include "node/platform/net/private/flows.h"

#include <stddef.h>

enum { PROBES = 8 };

static bool is_same(const struct flow *a, const struct flow *b)
{
    return a->slice == b->slice && a->near == b->near && a->far == b->far &&
           a->near_port == b->near_port && a->far_port == b->far_port;
}

/* The flow's entry, or else the one that it would take. */
static struct flow *find(struct flows *all, const struct flow *key)
{
    const uint64_t mixed = ((uint64_t)(key->near << 16 ^ key->far) << 32 |
                            (uint32_t)key->near_port << 16 | key->far_port) *
                           UINT64_C(0x9e3779b97f4a7c15);
    const size_t first = (size_t)(mixed >> 48) % (FLOWS_MAX - PROBES);
    struct flow *spare = &all->list[first];

    for (size_t i = first; i < first + PROBES; i++) {
        if (is_same(&all->list[i], key)) {
            return &all->list[i];
        }
        spare = all->list[i].slice == 0 && spare->slice != 0 ? &all->list[i] : spare;
    }
    return spare;
}

void flows_note(struct flows *all, uint32_t slice, const struct packet_head *head, bool outgoing)
{
    const struct flow key = {.slice = slice,
                             .near = outgoing ? head->from : head->to,
                             .far = outgoing ? head->to : head->from,
                             .near_port = outgoing ? head->from_port : head->to_port,
                             .far_port = outgoing ? head->to_port : head->from_port};
    const bool ends = (head->flags & (outgoing ? PACKET_RST : PACKET_RST | PACKET_FIN)) != 0;

    if (!head->tcp || (!ends && (head->flags & PACKET_ACK) == 0)) {
        return;
    }
    struct flow *flow = find(all, &key);
    if (!is_same(flow, &key)) { /* the last acknowledgements of a connection begin no entry */
        if (ends || (!head->has_data && (head->flags & PACKET_SYN) == 0)) {
            return;
        }
        *flow = key;
        *(outgoing ? &flow->far_expects : &flow->near_expects) = head->sequence;
    }
    *(outgoing ? &flow->near_expects : &flow->far_expects) = head->acknowledged;
    flow->slice = ends ? 0 : slice;
}

static void send_segment(const struct packet_head *head, flows_send *send, void *user)
{
    uint8_t frame[PACKET_SEGMENT_SIZE];

    packet_encode_segment(head, frame);
    send(user, (struct fly_bytes){frame, sizeof frame});
}

void flows_reset(struct flows *all, uint32_t slice, flows_send *send, void *user)
{
    for (struct flow *f = all->list; f < all->list + FLOWS_MAX; f++) {
        if (f->slice == slice && !f->reset) {
            f->reset = true;
            send_segment(&(struct packet_head){f->far, f->near, true, f->far_port, f->near_port,
                                               .sequence = f->near_expects, .flags = PACKET_RST},
                         send, user);
        }
    }
}

void flows_probe(struct flows *all, uint32_t slice, flows_send *send, void *user)
{
    for (struct flow *f = all->list; f < all->list + FLOWS_MAX; f++) {
        if (f->slice == slice && f->reset) {
            send_segment(&(struct packet_head){f->near, f->far, true, f->near_port, f->far_port,
                                               .sequence = f->far_expects - 1,
                                               .acknowledged = f->near_expects,
                                               .flags = PACKET_ACK},
                         send, user);
            *f = (struct flow){.slice = 0};
        }
    }
}
