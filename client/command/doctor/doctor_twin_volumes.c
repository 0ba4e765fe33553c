#include "client/command/doctor/doctor_twin_volumes.h"

#include <stdio.h>
#include <string.h>

/* `apps` goes by the name alone, and so is the same for both volumes. */
static bool is_used(const Fly__V1__HostVolume *v)
{
    return v->vm[0] != '\0';
}

static void report(struct doctor *d, const Fly__V1__HostVolume *a, const Fly__V1__HostVolume *b)
{
    const char *spare = is_used(a) == is_used(b) ? "MACHINE" : is_used(a) ? b->machine : a->machine;
    char fix[DOCTOR_TEXT_SIZE];

    (void)snprintf(fix, sizeof fix,
                   "save the data of the unused one with flyrpc volume export %s FILE --subject %s "
                   "--machine %s, then run flyrpc volume remove with the same name and options",
                   a->name, a->subject, spare);
    doctor_put(d, FINDING_VOLUME_DUPLICATED, a->name,
               doctor_text(d,
                           "%s has two volumes named %s, on %s and on %s, each with its own data",
                           a->subject, a->name, a->machine, b->machine),
               fix);
}

void doctor_check_twin_volumes(struct doctor *d, const Fly__V1__VolumesReply *all)
{
    for (size_t i = 0; all != NULL && i < all->n_volumes; i++) {
        const Fly__V1__HostVolume *v = all->volumes[i];
        for (size_t k = 0; k < i; k++) {
            const Fly__V1__HostVolume *other = all->volumes[k];
            if (other->slice != v->slice && strcmp(other->name, v->name) == 0 &&
                strcmp(other->subject, v->subject) == 0) {
                report(d, other, v);
                break;
            }
        }
    }
}
