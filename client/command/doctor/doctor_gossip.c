#include "client/command/doctor/doctor_gossip.h"

#include <stdio.h>
#include <string.h>

enum {
    ROUND_TRIP_MAX_MS = 400,
    JITTER_MS = 50,
};

static void check_distance(struct doctor *d, const Fly__V1__Member *self, const Fly__V1__Member *m)
{
    const uint64_t rtt_ms = m->rtt_us / 1000;

    if (m->state == FLY__V1__MEMBER_STATE__MEMBER_ALIVE && rtt_ms > ROUND_TRIP_MAX_MS + JITTER_MS) {
        doctor_put(d, FINDING_NODE_DISTANT, m->name,
                   doctor_text(d,
                               "the round trip from %.63s to %.63s takes %u ms, and calls between "
                               "nodes may fail beyond %d ms",
                               self->name, m->name, (unsigned)rtt_ms, ROUND_TRIP_MAX_MS),
                   "check the link and the node's load; a near peer can own distant machines");
    }
}

static void report_loss(struct doctor *d, const Fly__V1__Member *from, const Fly__V1__Member *to)
{
    const char *colon = strrchr(to->gossip, ':');
    const char *port = colon != NULL ? colon + 1 : "";
    char fix[DOCTOR_TEXT_SIZE];

    (void)snprintf(fix, sizeof fix,
                   "allow UDP port %.5s into %.63s and out of %.63s, in every firewall between "
                   "them; gossip uses TCP meanwhile",
                   port, to->name, from->name);
    doctor_put(d, FINDING_GOSSIP_BLOCKED, to->name,
               doctor_text(d, "TCP works from %.63s to %.63s, but UDP to port %.5s does not",
                           from->name, to->name, port),
               fix);
}

void doctor_check_gossip(struct doctor *d, const Fly__V1__MembersReply *all)
{
    const Fly__V1__Member *self = NULL;

    for (size_t i = 0; i < all->n_members; i++) {
        if (all->members[i]->self) {
            self = all->members[i];
        }
    }
    for (size_t i = 0; self != NULL && i < all->n_members; i++) {
        check_distance(d, self, all->members[i]);
        if (all->members[i]->udp_lost_to) {
            report_loss(d, self, all->members[i]);
        }
        if (all->members[i]->udp_lost_from) {
            report_loss(d, all->members[i], self);
        }
    }
}
