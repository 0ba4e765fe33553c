/*
 * synchrony - the part of a host's duty that keeps the record true about a synchronous standby.
 * Pure. write_stream.h describes the stream itself.
 *
 * The primary chooses an id, and the coordinator writes it into the record, which marks the copy
 * as stale. The primary uses that id for one stream, and the record says "current" once that stream
 * is live. From the start of the stream until the record has another id, the primary acknowledges
 * no sync that a live stream has not carried, even after a reboot. A promotion changes the same
 * record, so it excludes the primary's request for the next id.
 */
#ifndef FLY_NODE_STANDBY_CORE_SYNCHRONY_H
#define FLY_NODE_STANDBY_CORE_SYNCHRONY_H

#include "node/platform/standby/core/duty.h"
#include "node/platform/standby/core/write_stream.h"

enum {
    /* Gossip hears a primary this soon after its link returns, whereas TCP may take seconds. */
    SYNCHRONY_RETURN_MS = 800,
    SYNCHRONY_ARP_MS = 1000, /* in addition, after an outage that outlasts the ARP cache */
    /* If no promotion follows the takeover time so soon, the quorum was probably lost too. The
     * primary then gets the whole failover time to return with its unsynced writes. */
    SYNCHRONY_TAKEOVER_WINDOW_MS = 7000,
    SYNCHRONY_DISK_VERDICT_MS = 8000, /* the probe finds a failed disk within this time */
};

/* For duty.c: */
void synchrony_observe(struct duty *duty, const struct duty_facts *facts);
/* Whether a primary must take no step, because it has a stream or the record may rely on one. */
bool synchrony_holds(const struct duty *duty, const struct duty_facts *facts);
/* True: the next step is DUTY_STREAM. It may instead make a round due. */
bool synchrony_begins_stream(struct duty *duty, const struct duty_facts *facts);
void synchrony_note_step(struct duty *duty, enum duty_step step,
                         const struct duty_outcome *outcome);
void synchrony_report(const struct duty *duty, const struct duty_facts *facts,
                      Fly__V1__StandbyReport *report);

/* The stream that the primary must end now, apart from its steps; 0: none. */
uint64_t synchrony_stream_to_end(struct duty *duty, const struct duty_facts *facts);
/* Whether the primary's disk may have failed. The copy must then stay current for the failover. */
bool synchrony_awaits_disk_verdict(const struct duty_facts *facts);

#endif
