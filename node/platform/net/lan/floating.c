#include "node/platform/net/lan/floating.h"

enum {
    MISSES = 4,
    RENEW_TICKS = 3,
    REFRESH_TICKS = 6 * RENEW_TICKS, /* for neighbours that missed the announcements */
    ANNOUNCEMENTS = 3,
    CONFLICTS_MAX = 2,
    ARP_OPERATION = 6, /* offsets */
    ARP_SENDER_MAC = 8,
    ARP_SENDER_ADDRESS = 14,
    ARP_TARGET_ADDRESS = 24,
};

/* A request for IPv4 over Ethernet. */
static const uint8_t request[ARP_SENDER_MAC] = {0, 1, 8, 0, FLOATING_MAC_SIZE, 4, 0, 1};
static const uint8_t everyone[FLOATING_MAC_SIZE] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

void floating_init(struct floating *f, const uint8_t address[static 4],
                   const uint8_t mac[static FLOATING_MAC_SIZE])
{
    *f = (struct floating){.holds = false};
    memcpy(f->address, address, sizeof f->address);
    memcpy(f->mac, mac, sizeof f->mac);
}

static bool outranks(const struct floating *f, const uint8_t *mac)
{
    return memcmp(mac, f->mac, sizeof f->mac) < 0;
}

void floating_receive(struct floating *f, struct fly_bytes arp, bool broadcast)
{
    static const uint8_t nobody[4];

    if (arp.size < FLOATING_ARP_SIZE || memcmp(arp.data, request, ARP_OPERATION) != 0) {
        return;
    }
    const uint8_t *mac = arp.data + ARP_SENDER_MAC;
    const uint8_t *sender = arp.data + ARP_SENDER_ADDRESS;
    const bool probe = memcmp(sender, nobody, sizeof nobody) == 0 &&
                       memcmp(arp.data + ARP_TARGET_ADDRESS, f->address, sizeof f->address) == 0;
    if (memcmp(sender, f->address, sizeof f->address) == 0) {
        f->answered = true;
        f->misses = 0;
        memcpy(f->holder, mac, sizeof f->holder);
    } else if (probe && broadcast && f->holds) {
        /* It may be another holder, which the answer makes stand down silently. */
        f->announcements += f->announcements == 0;
    } else if (probe && broadcast && outranks(f, mac)) {
        f->misses = 0;
    }
}

/* An announcement has the address as its sender, and a probe has none. */
static void put_arp(const struct floating *f, bool announcement, const uint8_t *to,
                    struct floating_step *step)
{
    step->send = true;
    memcpy(step->to, to, sizeof step->to);
    memcpy(step->arp, request, sizeof request);
    memcpy(step->arp + ARP_SENDER_MAC, f->mac, sizeof f->mac);
    memcpy(step->arp + ARP_TARGET_ADDRESS, f->address, sizeof f->address);
    if (announcement) {
        memcpy(step->arp + ARP_SENDER_ADDRESS, f->address, sizeof f->address);
    }
}

static struct floating_step stand_down(struct floating *f)
{
    const struct floating_step step = {.release = f->holds};

    f->holds = false;
    f->misses = 0;
    return step;
}

/* A kernel answers only probes, so during a conflict probes alternate with announcements. */
static void review_conflict(struct floating *f)
{
    if (f->answered) {
        f->conflicts++;
        f->announcements = f->probed ? 1 : 0;
    } else if (f->probed && f->conflicts > 0) {
        f->conflicts = 0;
        f->announcements = ANNOUNCEMENTS;
    }
}

static struct floating_step hold(struct floating *f)
{
    f->announcements += f->ticks % REFRESH_TICKS == 0 && f->announcements == 0;
    struct floating_step step = {.renew = f->ticks++ % RENEW_TICKS == 0};

    if (f->answered && (outranks(f, f->holder) || f->conflicts == CONFLICTS_MAX)) {
        return stand_down(f);
    }
    if (step.renew) {
        review_conflict(f);
        f->answered = false;
        f->probed = f->announcements == 0;
        f->announcements -= !f->probed;
        put_arp(f, !f->probed, everyone, &step);
    }
    return step;
}

struct floating_step floating_tick(struct floating *f, bool eligible)
{
    struct floating_step step = {.send = false};

    if (!eligible) {
        return stand_down(f);
    }
    if (!f->holds && f->misses == MISSES) {
        f->holds = true;
        f->ticks = 0;
        f->conflicts = 0;
        f->announcements = ANNOUNCEMENTS;
    }
    if (f->holds) {
        return hold(f);
    }
    put_arp(f, false, f->answered ? f->holder : everyone, &step);
    f->answered = false;
    f->misses++;
    return step;
}
