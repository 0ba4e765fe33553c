#include "node/slice/descriptor_shares.h"

enum {
    OWN = 64,  /* loops, threads, locks, listeners, the log that is open */
    KEPT = 48, /* a log that rotates, takes a snapshot or is opened anew needs half of them */
};

/* Of `wish` what is left, but one at least. */
static uint32_t cut(uint32_t wish, uint32_t left)
{
    return wish <= left ? wish : left > 0 ? left : 1;
}

uint32_t descriptor_shares_fit(struct descriptor_shares *s, uint32_t limit)
{
    uint32_t others = OWN + KEPT + s->rpc + s->cluster + s->dash;
    uint32_t wanted = others + s->door;

    s->kept = limit / 4 < KEPT ? limit / 4 : KEPT;
    if (limit < wanted && s->door > limit / 8) {
        s->door = limit / 8;
    }
    limit -= s->door;
    if (limit < others) {
        uint32_t left = limit > OWN + s->kept ? limit - OWN - s->kept : 0;
        s->rpc = cut(s->rpc, s->cluster + s->dash > 0 ? left / 2 : left);
        left = left > s->rpc ? left - s->rpc : 0;
        s->cluster = cut(s->cluster, s->dash > 0 ? left / 2 : left);
        s->dash = cut(s->dash, left > s->cluster ? left - s->cluster : 0);
    }
    return wanted;
}
