#include "client/command/cluster/doctor_gossip.h"

#include <stdio.h>
#include <string.h>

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
        if (all->members[i]->udp_lost_to) {
            report_loss(d, self, all->members[i]);
        }
        if (all->members[i]->udp_lost_from) {
            report_loss(d, all->members[i], self);
        }
    }
}
