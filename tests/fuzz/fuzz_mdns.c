/*
 * fuzz_mdns - a packet from the LAN, to a responder with one answered and one probing name, and as
 * ARP to a candidate for the floating address. Oracle: the responder sends only complete messages
 * about its own names.
 */
#include <stdlib.h>

#include "node/platform/net/lan/floating.h"
#include "node/platform/net/lan/mdns.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ignore(void *user, const char *label, const struct mdns_address *rival)
{
    (void)user;
    FLY_CHECK(label[0] != '\0' && (rival->size == 4 || rival->size == 16));
}

static void drain(struct mdns *m, int64_t now_ms)
{
    uint8_t packet[MDNS_SEND_MAX];
    struct mdns_peer to;
    struct mdns_reader r;
    struct mdns_item item;

    for (size_t size = 0; (size = mdns_next(m, now_ms, &to, packet)) > 0;) {
        FLY_CHECK(mdns_read_header(&r, (struct fly_bytes){packet, size}));
        while (mdns_read_item(&r, &item)) {
            FLY_CHECK(mdns_find(m, item.label) != MDNS_ABSENT);
        }
        FLY_CHECK(!r.bytes.failed && r.bytes.offset == size);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct mdns_name names[] = {{"shop"}, {"wiki"}};
    static const struct mdns_address own = {4, {10, 0, 0, 1}};
    const struct fly_bytes packet = {data, size};
    struct mdns *m = mdns_init(calloc(1, mdns_size()), &own, ignore, NULL);
    struct floating floating;

    mdns_set_names(m, names, 1, 0);
    for (int64_t now_ms = 0; now_ms < 1000; now_ms += MDNS_PROBE_MS) {
        drain(m, now_ms);
    }
    mdns_set_names(m, names, 2, 1000);
    drain(m, 1000);
    mdns_receive(m, &(struct mdns_peer){{4, {10, 0, 0, 2}}, 40000, true}, packet, 1000);
    mdns_receive(m, &(struct mdns_peer){{4, {10, 0, 0, 2}}, MDNS_PORT, true}, packet, 1000);
    drain(m, 3000);
    free(m);

    floating_init(&floating, own.bytes, (const uint8_t[]){2, 0, 0, 0, 0, 1});
    floating_receive(&floating, packet, true);
    FLY_CHECK(!floating_tick(&floating, true).renew);
    return 0;
}
