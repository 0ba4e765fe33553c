/*
 * known_uses - what the users had in each slice when this edge last heard of it.
 *
 * While any quota is set, the edge asks a slice's owner again soon after each of its events. A
 * slice that stops answering then still counts against its users' quotas.
 */
#ifndef FLY_NODE_ADMIN_KNOWN_USES_H
#define FLY_NODE_ADMIN_KNOWN_USES_H

#include "node/admin/timetable.h"
#include "node/server/handler.h"

/* Adds the subject's last known use of the slice. False: none is known. */
bool known_uses_add(const struct front *f, uint32_t slice, const char *subject,
                    struct timetable *sum);
/* Of the stream at this place. True also if anybody has booked there since the last answer. */
bool known_uses_may_have_bookings(const struct front *f, uint32_t place, const char *subject);

void known_uses_tick(struct front *f, int64_t now_ms);
int64_t known_uses_deadline(const struct front *f);
void known_uses_destroy(struct front *f);

#endif
