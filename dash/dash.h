/*
 * dash - the dashboard role: one port for browsers, curl and their WebSockets.
 *
 * A thread of its own with its own libuv loop and libwebsockets on it. The node's loop feeds it
 * (any one thread may) through the calls below, which never wait for a browser or a disk: they hold
 * a lock for about a microsecond. What people do (launch, destroy, list, status, watch) goes out as
 * calls of libflyrpc with that person's token, to an edge: a dash has no power of its own. Shell.
 */
#ifndef FLY_DASH_DASH_H
#define FLY_DASH_DASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dash/core/member.h"
#include "dash/core/picture.h"
#include "dash/core/shared.h"
#include "dash/live/cordon_notes.h"
#include "proto/base/status.h"
#include "proto/events/event.h"
#include "proto/model/host/host_facts.h"

struct dash;
struct dash_state;

/* Listens and starts the thread. UNAVAILABLE: the port is taken; INVALID_ARGUMENT: certificate,
 * folder, or a token for autospawn that cannot do it. */
enum fly_status dash_create(struct dash **out, const struct dash_config *config,
                            struct fly_error *error);
uint16_t dash_port(const struct dash *d);
/* Says good-bye to browsers, stops the thread, frees. NULL is fine. Waits, at most 2 s. To be
 * called when files that matter are closed: libwebsockets 4.1 ends by closing a descriptor of its
 * own twice, microseconds apart, and a second thread may have got its number in between. */
void dash_destroy(struct dash *d);

/* --- feeding; same words as the catalog's --- */

void dash_put_region(struct dash *d, const struct picture_region *region);
/* `event` changed a machine or a VM. Also kept for the list of the latest changes. */
void dash_event(struct dash *d, const struct event *event);
void dash_snapshot_begin(struct dash *d, uint32_t slice);
void dash_snapshot_put(struct dash *d, uint32_t slice, const struct picture_machine *m,
                       const char *region);
void dash_snapshot_end(struct dash *d, uint32_t slice, uint64_t incarnation);
void dash_drop_slice(struct dash *d, uint32_t slice);
/* Every half second at least, for each slice: how long ago its owner was heard. A slice the dash
 * itself has not been told about for PICTURE_STALE_MS is stale too: the node's loop may be standing
 * still. */
void dash_hear(struct dash *d, uint32_t slice, int64_t stale_ms);
/* As picture_withhold. Browsers learn of it with the next dash_hear. */
void dash_withhold(struct dash *d, uint32_t slice, const char *name, bool withheld);

/* All members as they are now; browsers are told when something of it changed. Past
 * DASH_MEMBERS_MAX the rest is left out. */
void dash_set_members(struct dash *d, const struct dash_member *members, size_t count);
/* What the machines are that nodes stand on, at most HOST_FACTS_MAX; told when it is asked for. */
void dash_set_hosts(struct dash *d, const struct host_facts *hosts, uint32_t count);
/* Replaces all notes of cordons, and takes the array over. */
void dash_set_cordons(struct dash *d, struct dash_cordons cordons);
/* Living edges, for actions: "127.0.0.1:7401,10.0.0.2:7401" with schemes as session.h takes them.
 */
void dash_set_edges(struct dash *d, const char *edges);

/* --- looking --- */

struct dash_counters dash_counters(struct dash *d);
/* What it was fed, with its lock: lives as long as the dash. */
struct dash_state *dash_state(struct dash *d);

#endif
